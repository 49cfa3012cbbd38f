// SPDX-License-Identifier: Apache-2.0
//
// What all functions of the C interface share: the client, errors and checks.
#pragma once

#include "leasehold/blocking.hpp"

#include <pthread.h>

#include <cstdio>
#include <cstring>
#include <list>
#include <mutex>
#include <string>

namespace leasehold::c {

/// Lets each leasehold_stop after the first reach the calls that wait.
struct stop_relay {
  std::mutex mtx;
  std::optional<std::chrono::steady_clock::time_point> first_at;
  std::list<std::function<void()>> on_further_stop;
  /// Triggered by the second stop, and by the close.
  std::stop_source for_good;
};

struct client_state {
  static constexpr std::uintptr_t tag = 1;
  static constexpr auto name = "the client";
  static constexpr auto if_gone = " is closed; open a new one";

  blocking::client leases;
  blocking::store_factory open_session;
  std::string table;
  std::string store;
  std::size_t max_state_bytes;
  duration ttl;
  bool has_tokens;
  event_stream_ptr log;
  std::stop_source stop{};
  std::shared_ptr<stop_relay> stops = std::make_shared<stop_relay>();
};

// The text of leasehold_message. It is a plain array, so that reporting an
// error allocates no memory and still works during `exit`.
inline thread_local char last_message[2048];

inline int report(ec code, const char* why) noexcept {
  std::snprintf(last_message, sizeof last_message, "%s", why);
  return static_cast<int>(matches(code, ec::config_invalid) ? ec::config_invalid
                                                            : code);
}

/// Defers pthread_cancel while it lives. A cancellation unwinds the stack,
/// which would abort the process in a `noexcept` function.
class no_cancellation {
public:
  no_cancellation() noexcept {
    ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &former_);
  }

  no_cancellation(const no_cancellation&) = delete;
  no_cancellation& operator=(const no_cancellation&) = delete;

  ~no_cancellation() {
    ::pthread_setcancelstate(former_, nullptr);
  }

private:
  int former_ = PTHREAD_CANCEL_ENABLE;
};

/// Runs the body of a C function, and turns its exceptions into error codes.
template <class F>
int guarded(F body) noexcept {
  no_cancellation scope;
  try {
    body();
    return 0;
  } catch (const blocking::error& x) {
    return report(x.why().code, x.why().detail.c_str());
  } catch (const std::exception& x) {
    // Any other exception is taken for a shortage of memory, threads or
    // descriptors.
    return report(ec::unavailable, x.what());
  } catch (...) {
    return report(ec::unavailable, "an exception of unknown type");
  }
}

[[noreturn]] inline void refuse(std::string why,
                                ec code = ec::invalid_argument) {
  throw blocking::error{{code, ec::none, std::move(why)}};
}

/// Checks an output argument, and clears it in case the call fails.
template <class T>
T& output(const char* name, T* place) {
  if (place == nullptr)
    refuse(std::string{name} + " is NULL; pass the address for the result");
  return *place = T{};
}

/// Copies the caller's struct of options after checking its `size` field.
/// `given` may be null, which selects the defaults.
template <class T>
T sized(const char* name, const T* given, std::size_t least = sizeof(T)) {
  if (given != nullptr
      && (given->size < least || given->size > sizeof(T)
          || given->size % alignof(T) != 0))
    refuse(std::string{name} + ".size is " + std::to_string(given->size)
           + ", but this library knows only " + std::to_string(sizeof(T))
           + "; set it to the size of the struct, or upgrade the library");
  T result{};
  if (given != nullptr)
    std::memcpy(&result, given, given->size);
  return result;
}

inline std::string text(const char* name, const char* given) {
  constexpr std::size_t limit = 65536;
  if (given != nullptr && ::strnlen(given, limit + 1) > limit)
    refuse(std::string{name} + " is longer than 64 KiB; shorten it");
  return given != nullptr ? given : "";
}

using real_seconds = std::chrono::duration<double>;

inline duration seconds(const char* name, double given, duration if_zero = {}) {
  if (!(given >= 0 && real_seconds{given} <= internal::max_duration))
    refuse(std::string{name} + " = " + std::to_string(given)
           + " is out of range; give seconds, from 0 to 100 years");
  return given > 0 ? std::chrono::ceil<duration>(real_seconds{given}) : if_zero;
}

/// Returns the name of an enumerator, as a string that stays valid until the
/// process ends.
template <auto Last>
const char* name_of(decltype(Last) value) {
  static const auto* const names = [] {
    auto* all = new std::string[static_cast<int>(Last) + 1];
    for (int i = 0; i <= static_cast<int>(Last); ++i)
      all[i] = to_string(static_cast<decltype(Last)>(i));
    return all;
  }();
  return names[static_cast<int>(value)].c_str();
}

} // namespace leasehold::c
