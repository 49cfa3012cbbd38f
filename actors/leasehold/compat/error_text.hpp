// SPDX-License-Identifier: Apache-2.0
//
// Lets CAF's own functions print our errors, as CAF 1.x does by itself.
#pragma once

#include "leasehold/compat/messaging.hpp"

#include <string>
#include <utility>

namespace leasehold::internal {

#if LEASEHOLD_CAF_017

/// The payload of a caf::error on CAF 0.17, whose `to_string` prints an error
/// code as a number and cannot be customized. This payload prints the code's
/// name before the text, but is serialized like a plain payload.
template <class Code, class... Ts>
class named_context : public caf::detail::tuple_vals<std::string, Ts...> {
public:
  using base = caf::detail::tuple_vals<std::string, Ts...>;

  named_context(Code code, std::string text, Ts... xs)
    : base(std::move(text), xs...), code_(code) {
    // nop
  }

  std::string stringify(std::size_t pos) const override {
    return (pos == 0 ? to_string(code_) + ": " : "") + base::stringify(pos);
  }

private:
  Code code_;
};

template <class Code, class... Ts>
caf::error make_named_error(Code code, std::string text, Ts... xs) {
  caf::error result = code;
  if (result)
    result.context() = caf::message{caf::detail::message_data::cow_ptr{
      caf::make_counted<named_context<Code, Ts...>>(code, std::move(text),
                                                    xs...)}};
  return result;
}

/// Makes caf::actor_system::render call `fn` for errors with a `Code`.
template <class Code>
void add_renderer(caf::actor_system_config* cfg,
                  std::string (*fn)(const caf::error&)) {
  cfg->add_error_category(
    caf::detail::error_factory<Code>::category,
    [fn](std::uint8_t code, caf::atom_value category, const caf::message& xs) {
      return fn({code, category, xs});
    });
}

#else

template <class Code, class... Ts>
caf::error make_named_error(Code code, std::string text, Ts... xs) {
  return caf::make_error(code, std::move(text), xs...);
}

template <class Code>
void add_renderer(caf::actor_system_config*,
                  std::string (*)(const caf::error&)) {
  // nop
}

#endif

} // namespace leasehold::internal
