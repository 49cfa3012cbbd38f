// SPDX-License-Identifier: Apache-2.0
//
// Wraps leasehold.h for JavaScript. Each function takes one object of
// arguments. Functions that talk to the store run on libuv's thread pool, and
// return a promise.
#include <leasehold.h>
#include <node_api.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// One call, with copies of its arguments, which another thread may read.
typedef struct call {
  napi_env env;
  napi_value arguments;
  char* copies[4];
  size_t copy_count;

  void* handle;
  const char* text; // a URL, a state or a failure
  int exit_mode;
  leasehold_options options;

  int (*body)(struct call*);
  napi_async_work work;
  napi_deferred promise;
  int code;
  char message[2048];
} call;

static void* allocate(size_t size) {
  void* result = calloc(1, size);
  if (result == nullptr)
    napi_fatal_error(nullptr, 0, "out of memory", NAPI_AUTO_LENGTH);
  return result;
}

static void forget(call* c) {
  while (c->copy_count > 0)
    free(c->copies[--c->copy_count]);
  free(c);
}

// -- arguments: one that is missing is zero or null, a wrong one throws -------

static void refuse(call* c, const char* name, const char* expected) {
  snprintf(c->message, sizeof c->message, "%s must be %s", name, expected);
  napi_throw_type_error(c->env, "invalid_argument", c->message);
}

static bool has_thrown(call* c) {
  bool result = true;
  napi_is_exception_pending(c->env, &result);
  return result;
}

static napi_value argument(call* c, const char* name) {
  napi_value value = nullptr;
  napi_valuetype type = napi_undefined;
  napi_get_named_property(c->env, c->arguments, name, &value);
  napi_typeof(c->env, value, &type);
  return type == napi_undefined ? nullptr : value;
}

static double number(call* c, const char* name) {
  double result = 0;
  napi_value value = argument(c, name);
  if (value && napi_get_value_double(c->env, value, &result) != napi_ok)
    refuse(c, name, "a number");
  return result;
}

static int whole_number(call* c, const char* name) {
  double value = number(c, name);
  if (value >= 0 && value <= INT32_MAX && value == (int)value)
    return (int)value;
  refuse(c, name, "a whole number from 0 to 2147483647");
  return 0;
}

static const char* text(call* c, const char* name) {
  size_t size = 0;
  napi_value value = argument(c, name);
  if (value == nullptr)
    return nullptr;
  napi_get_value_string_utf8(c->env, value, nullptr, 0, &size);
  char* copy = c->copies[c->copy_count++] = allocate(size + 1);
  if (napi_get_value_string_utf8(c->env, value, copy, size + 1, nullptr)
        != napi_ok
      || strlen(copy) != size)
    refuse(c, name, "a string without NUL");
  return copy;
}

// -- results ------------------------------------------------------------------

static napi_value js_text(call* c, const char* value) {
  napi_value result = nullptr;
  napi_create_string_utf8(c->env, value ? value : "", NAPI_AUTO_LENGTH,
                          &result);
  return result;
}

static napi_value js_number(call* c, double value) {
  napi_value result = nullptr;
  napi_create_double(c->env, value, &result);
  return result;
}

static napi_value js_handle(call* c, void* value) {
  napi_value result = nullptr;
  napi_create_external(c->env, value, nullptr, nullptr, &result);
  return result;
}

static napi_value js_error(call* c, int code, const char* message) {
  napi_value result = nullptr;
  napi_create_error(c->env, js_text(c, leasehold_code_name(code)),
                    js_text(c, message), &result);
  return result;
}

/// Adds a property to `*object`, which it creates if that is nullptr.
static void put(call* c, napi_value* object, const char* name, napi_value x) {
  if (*object == nullptr)
    napi_create_object(c->env, object);
  napi_set_named_property(c->env, *object, name, x);
}

/// Throws if `code` is a failure.
static bool fails(call* c, int code) {
  if (code != LEASEHOLD_OK)
    napi_throw(c->env, js_error(c, code, leasehold_message()));
  return code != LEASEHOLD_OK;
}

// -- calls that return at once ------------------------------------------------

static napi_value stop(call* c) {
  fails(c, leasehold_stop(c->handle));
  return nullptr;
}

static napi_value open_series(call* c) {
  leasehold_series* series;
  if (fails(c, leasehold_open_series(&series)))
    return nullptr;
  return js_handle(c, series);
}

static napi_value has_sequel(call* c) {
  int result;
  if (fails(c, leasehold_has_sequel(c->handle, &result)))
    return nullptr;
  return js_number(c, result);
}

static napi_value close_series(call* c) {
  fails(c, leasehold_close_series(c->handle));
  return nullptr;
}

static napi_value request(call* c) {
  const char* name = text(c, "name");
  void* series = nullptr;
  napi_get_value_external(c->env, argument(c, "series"), &series);
  leasehold_terms terms = {.size = sizeof terms,
                           .wait = whole_number(c, "wait"),
                           .places = (uint32_t)whole_number(c, "places"),
                           .timeout = number(c, "timeout"),
                           .poll = number(c, "poll"),
                           .at_most_every = number(c, "atMostEvery"),
                           .afresh = whole_number(c, "afresh"),
                           .no_afresh = whole_number(c, "noAfresh"),
                           .every = text(c, "every"),
                           .once = whole_number(c, "once"),
                           .series = series,
                           .missed = text(c, "missed")};
  leasehold_job* job;
  if (has_thrown(c)
      || fails(c, leasehold_request(c->handle, name, &terms, &job)))
    return nullptr;
  return js_handle(c, job);
}

static napi_value watch(call* c) {
  int event = whole_number(c, "event");
  int descriptor;
  if (has_thrown(c) || fails(c, leasehold_watch(c->handle, event, &descriptor)))
    return nullptr;
  return js_number(c, descriptor);
}

/// Returns the granted lease. It blocks until the event LEASEHOLD_ON_ANSWER.
static napi_value grant(call* c) {
  const leasehold_grant* got;
  if (fails(c, leasehold_await(c->handle, &got)))
    return nullptr;
  napi_value prior = nullptr, result = nullptr, state = nullptr;
  napi_create_string_utf8(c->env, got->state ? got->state : "", got->state_size,
                          &state);
  put(c, &prior, "exit", js_text(c, got->prior_exit));
  put(c, &prior, "reason", js_text(c, got->prior_reason));
  put(c, &prior, "holder", js_text(c, got->prior_holder));
  napi_value token = nullptr;
  napi_create_bigint_int64(c->env, got->token, &token);
  put(c, &result, "workId", js_text(c, got->work_id));
  put(c, &result, "token", token);
  put(c, &result, "date", js_text(c, got->date));
  put(c, &result, "state", state);
  put(c, &result, "prior", prior);
  return result;
}

static napi_value stop_reason(call* c) {
  double left;
  const char* reason;
  if (fails(c, leasehold_window(c->handle, &left, &reason)))
    return nullptr;
  return js_text(c, reason);
}

// -- calls that take up to the store's timeout --------------------------------

static void execute(napi_env, void* data) {
  call* c = data;
  c->code = c->body(c);
  // The error message is thread-local, so copy it for the main thread.
  snprintf(c->message, sizeof c->message, "%s", leasehold_message());
}

static void settle(napi_env env, napi_status, void* data) {
  call* c = data;
  if (c->code == LEASEHOLD_OK)
    napi_resolve_deferred(env, c->promise, js_handle(c, c->handle));
  else
    napi_reject_deferred(env, c->promise, js_error(c, c->code, c->message));
  napi_delete_async_work(env, c->work);
  forget(c);
}

/// Runs `body` on libuv's thread pool, and returns a promise of the handle.
static napi_value on_pool(call* c, int (*body)(call*)) {
  napi_value promise;
  if (has_thrown(c)
      || napi_create_promise(c->env, &c->promise, &promise) != napi_ok)
    return nullptr;
  c->body = body;
  napi_create_async_work(c->env, nullptr, js_text(c, "leasehold"), execute,
                         settle, c, &c->work);
  napi_queue_async_work(c->env, c->work);
  return promise;
}

static int do_open(call* c) {
  leasehold_client* client;
  int code = leasehold_open(c->text, &c->options, &client);
  c->handle = client;
  return code;
}

static napi_value open_client(call* c) {
  c->text = text(c, "url");
  c->options = (leasehold_options){.size = sizeof c->options,
                                   .holder = text(c, "holder"),
                                   .contact = text(c, "contact"),
                                   .schema = text(c, "schema"),
                                   .ttl = number(c, "ttl"),
                                   .store_timeout = number(c, "storeTimeout")};
  return on_pool(c, do_open);
}

static int do_close(call* c) {
  return leasehold_close(c->handle);
}

static napi_value close_client(call* c) {
  return on_pool(c, do_close);
}

static int do_checkpoint(call* c) {
  return leasehold_checkpoint(c->handle, c->text,
                              c->text ? strlen(c->text) : 0);
}

static napi_value checkpoint(call* c) {
  c->text = text(c, "state");
  return on_pool(c, do_checkpoint);
}

static int do_release(call* c) {
  return leasehold_release(c->handle, c->exit_mode, c->text);
}

static napi_value release(call* c) {
  c->exit_mode = whole_number(c, "exit");
  c->text = text(c, "failure");
  return on_pool(c, do_release);
}

// -- the module ---------------------------------------------------------------

static struct function {
  const char* name;
  napi_value (*body)(call*);
} functions[] = {
  {"open", open_client},      {"stop", stop},
  {"close", close_client},    {"openSeries", open_series},
  {"hasSequel", has_sequel},  {"closeSeries", close_series},
  {"request", request},       {"watch", watch},
  {"grant", grant},           {"stopReason", stop_reason},
  {"checkpoint", checkpoint}, {"release", release},
};

static napi_value dispatch(napi_env env, napi_callback_info info) {
  call* c = allocate(sizeof *c);
  size_t count = 1;
  void* function;
  c->env = env;
  napi_get_cb_info(env, info, &count, &c->arguments, nullptr, &function);
  // The library refuses whatever is not one of its handles.
  napi_get_value_external(env, argument(c, "handle"), &c->handle);
  napi_value result = ((struct function*)function)->body(c);
  if (c->work == nullptr)
    forget(c);
  return result;
}

NAPI_MODULE_INIT() {
  for (size_t i = 0; i < sizeof functions / sizeof *functions; ++i) {
    napi_property_descriptor entry = {
      .utf8name = functions[i].name, .method = dispatch, .data = &functions[i]};
    napi_define_properties(env, exports, 1, &entry);
  }
  return exports;
}
