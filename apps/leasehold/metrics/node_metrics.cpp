// SPDX-License-Identifier: Apache-2.0
#include "leasehold/metrics/node_metrics.hpp"

#include "leasehold/metrics/request_labels.hpp"
#include "leasehold/text/quantity.hpp"

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <map>

namespace leasehold::app {

namespace {

prometheus::Gauge& add_gauge(prometheus::Registry& to, const char* name,
                             const char* help) {
  return prometheus::BuildGauge().Name(name).Help(help).Register(to).Add({});
}

class node_metrics final : public node_observer {
public:
  explicit node_metrics(prometheus::Registry& in)
    : connections_(add_gauge(in, "leasehold_node_connections",
                             "Connections that the node serves.")),
      limit_(add_gauge(in, "leasehold_node_connections_max",
                       "The node's limit on connections.")) {
    auto& times = prometheus::BuildHistogram()
                    .Name("leasehold_node_request_duration_seconds")
                    .Help("Time until the node answered a request.")
                    .Register(in);
    auto& counts = prometheus::BuildCounter()
                     .Name("leasehold_node_operations_total")
                     .Help("Operations that the node answered.")
                     .Register(in);
    for (auto* name : {"acquire", "read", "checkpoint", "renew", "release",
                       "forget", "fence", "annotate", "list", "sweep"}) {
      times_[name] = &times.Add({{"operation", name}}, request_buckets());
      for (auto* outcome : {"ok", "refused", "error"})
        counts_[{name, outcome}]
          = &counts.Add({{"operation", name}, {"outcome", outcome}});
    }
    auto& refusals = prometheus::BuildCounter()
                       .Name("leasehold_node_refusals_total")
                       .Help("Requests and connections that it refused.")
                       .Register(in);
    for (auto* reason : {"full", "overloaded", "not_allowed", "connection"})
      refusals_.push_back(&refusals.Add({{"reason", reason}}));
  }

  void on_connections(std::size_t count, std::size_t limit) override {
    connections_.Set(static_cast<double>(count));
    limit_.Set(static_cast<double>(limit));
  }

  void on_request(std::string_view operation, duration took) override {
    times_.at(operation)->Observe(to_seconds(took));
  }

  void on_operations(std::string_view operation, ec code,
                     std::size_t count) override {
    counts_.at({operation, outcome_label(code)})
      ->Increment(static_cast<double>(count));
  }

  void on_refusal(node_refusal why) override {
    refusals_.at(static_cast<std::size_t>(why))->Increment();
  }

private:
  prometheus::Gauge& connections_;
  prometheus::Gauge& limit_;
  std::map<std::string_view, prometheus::Histogram*> times_;
  std::map<std::pair<std::string_view, std::string_view>, prometheus::Counter*>
    counts_;
  std::vector<prometheus::Counter*> refusals_;
};

} // namespace

std::shared_ptr<node_observer> count_node_in(prometheus::Registry& registry) {
  return std::make_shared<node_metrics>(registry);
}

} // namespace leasehold::app
