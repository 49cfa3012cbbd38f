// SPDX-License-Identifier: Apache-2.0
//
// Serialization of user-defined types.
#pragma once

#include "leasehold/compat/version.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace leasehold {

// -- inspection: fields(f, x, field("name", x.member)...) --------------------

template <class T>
struct field_t {
  std::string_view name;
  T& value;
};

template <class T>
field_t<T> field(std::string_view name, T& value) {
  return {name, value};
}

#if LEASEHOLD_CAF_017

namespace detail {

// Wraps an enum field, so that deserialization fails on a value that
// from_integer rejects. CAF 0.17 itself casts any integer to the enum.
template <class E>
struct checked_enum {
  E& value;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f,
                                                 checked_enum& x) {
    auto raw = static_cast<std::underlying_type_t<E>>(x.value);
    auto store = [&]() -> caf::error {
      if (from_integer(raw, x.value))
        return caf::none;
      return caf::make_error(caf::sec::invalid_argument, "bad enum value");
    };
    return f(raw, caf::meta::load_callback(store));
  }

  friend std::string to_string(const checked_enum& x) {
    return to_string(x.value);
  }
};

// std::optional as presence flag plus value; CAF 0.17 knows only its own type.
template <class T>
struct checked_optional {
  std::optional<T>& value;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f,
                                                 checked_optional& x) {
    auto has = static_cast<uint8_t>(x.value.has_value());
    T item = x.value ? *x.value : T{};
    auto store = [&]() -> caf::error {
      if (has)
        x.value = std::move(item);
      else
        x.value.reset();
      return caf::none;
    };
    return f(has, item, caf::meta::load_callback(store));
  }

  friend std::string to_string(const checked_optional& x) {
    return x.value ? caf::deep_to_string(*x.value) : std::string{"none"};
  }
};

template <class T>
decltype(auto) adapt(T& x) {
  if constexpr (std::is_enum_v<T>)
    return checked_enum<T>{x};
  else
    return (x);
}

template <class T>
checked_optional<T> adapt(std::optional<T>& x) {
  return {x};
}

// The name of `T` for CAF. Only types with a type ID have one.
template <class T>
constexpr const char* name_of() {
  if constexpr (requires { caf::type_name<T>::value; })
    return caf::type_name<T>::value;
  else
    return "anonymous";
}

} // namespace detail

/// The return type of `inspect`.
template <class Inspector>
using inspect_result = typename Inspector::result_type;

/// Explicitly instantiates `inspect` for the inspectors that CAF 0.17 uses
/// wherever a message is sent. `linkage` is `extern` or empty.
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are not expressions.
#  define LEASEHOLD_INSTANTIATE_INSPECT(linkage, type)                         \
    linkage template caf::error inspect(caf::serializer&, type&);              \
    linkage template caf::error inspect(caf::deserializer&, type&);            \
    linkage template void inspect(caf::detail::stringification_inspector&,     \
                                  type&);

/// Explicitly instantiates what CAF 0.17 needs to answer with a `type`. Use it
/// at global scope.
#  define LEASEHOLD_INSTANTIATE_REPLY(linkage, type)                           \
    linkage template caf::message caf::make_message(type&&);                   \
    linkage template caf::message caf::make_message(type&);                    \
    linkage template caf::message caf::make_message(const type&);

/// Like LEASEHOLD_INSTANTIATE_REPLY, for a `type` that is also sent as a
/// message or a request.
#  define LEASEHOLD_INSTANTIATE_MAIL(linkage, type)                            \
    LEASEHOLD_INSTANTIATE_REPLY(linkage, type)                                 \
    linkage template caf::mailbox_element_ptr caf::make_mailbox_element(       \
      caf::strong_actor_ptr, caf::message_id,                                  \
      caf::mailbox_element::forwarding_stack, type&&);

/// Declares a message that cannot leave its process. CAF's own macro for unsafe
/// types is not enough: CAF 0.17 would send such a message without its content.
/// Use it at global scope.
#  define LEASEHOLD_LOCAL_MESSAGE(type)                                        \
    namespace leasehold {                                                      \
    template <class Inspector>                                                 \
    inspect_result<Inspector> inspect(Inspector& f, type&) {                   \
      if constexpr (std::is_void_v<inspect_result<Inspector>>)                 \
        f(caf::meta::type_name(#type));                                        \
      else                                                                     \
        return caf::make_error(caf::sec::invalid_argument, "local");           \
    }                                                                          \
    }

// NOLINTEND(bugprone-macro-parentheses)

template <class Inspector, class T, class... Ts>
inspect_result<Inspector> fields(Inspector& f, T&, field_t<Ts>... xs) {
  return f(caf::meta::type_name(detail::name_of<T>()),
           detail::adapt(xs.value)...);
}

#else

template <class Inspector>
using inspect_result = bool;

// CAF 1.x instantiates `inspect` only where the type is registered.
#  define LEASEHOLD_INSTANTIATE_INSPECT(linkage, type)
#  define LEASEHOLD_INSTANTIATE_REPLY(linkage, type)
#  define LEASEHOLD_INSTANTIATE_MAIL(linkage, type)

#  define LEASEHOLD_LOCAL_MESSAGE(type) CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)

template <class Inspector, class T, class... Ts>
bool fields(Inspector& f, T& x, field_t<Ts>... xs) {
  return f.object(x).fields(f.field(xs.name, xs.value)...);
}

/// Inspects any enum in leasehold's namespaces that has to_string, from_string
/// and from_integer.
template <class Inspector, class E>
auto inspect(Inspector& f, E& x)
  -> std::enable_if_t<std::is_enum_v<E>,
                      decltype(from_integer(std::underlying_type_t<E>{}, x))> {
  return caf::default_enum_inspect(f, x);
}

namespace backend {

using leasehold::inspect;

} // namespace backend

namespace fleet {

using leasehold::inspect;

} // namespace fleet

namespace internal {

using leasehold::inspect;

} // namespace internal

#endif

namespace internal {

/// Whether an inspector writes to what it inspects.
template <class Inspector>
#if LEASEHOLD_CAF_017
inline constexpr bool is_loading = Inspector::writes_state;
#else
inline constexpr bool is_loading = Inspector::is_loading;
#endif

/// The version of the binary format. It differs between CAF versions that
/// cannot read each other's bytes.
#if LEASEHOLD_CAF_017
inline constexpr int binary_format = 0;
#else
inline constexpr int binary_format = 1;
#endif

/// Appends `x` to `bytes`. Returns false if it cannot be serialized, for
/// example if it contains an actor handle.
template <class T>
bool to_binary(const T& x, std::string& bytes) {
#if LEASEHOLD_CAF_017
  caf::serializer_impl<std::string> sink{
    static_cast<caf::execution_unit*>(nullptr), bytes};
  return !sink(x);
#else
  caf::byte_buffer buf;
  caf::binary_serializer sink{buf};
  if (!sink.apply(x))
    return false;
  bytes.append(reinterpret_cast<const char*>(buf.data()), buf.size());
  return true;
#endif
}

/// Reads `x` from exactly these bytes. Returns false if they are truncated, too
/// long or invalid; `x` is then unspecified.
template <class T>
bool from_binary(std::string_view bytes, T& x) {
#if LEASEHOLD_CAF_017
  caf::binary_deserializer source{static_cast<caf::execution_unit*>(nullptr),
                                  bytes.data(), bytes.size()};
  return !source(x) && source.remaining() == 0;
#else
  caf::binary_deserializer source{bytes.data(), bytes.size()};
  return source.apply(x) && source.remaining() == 0;
#endif
}

} // namespace internal

} // namespace leasehold
