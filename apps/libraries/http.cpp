// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include <microhttpd.h>

#include <cstdarg>

#define LEASEHOLD_LIBRARY LEASEHOLD_HTTP_FILE

LEASEHOLD_FORWARD(MHD_add_response_header, 3)
LEASEHOLD_FORWARD(MHD_create_response_from_buffer_with_free_callback_cls, 4)
LEASEHOLD_FORWARD(MHD_destroy_response, 1)
LEASEHOLD_FORWARD(MHD_get_connection_values, 4)
LEASEHOLD_FORWARD(MHD_queue_response, 3)
LEASEHOLD_FORWARD(MHD_resume_connection, 1)
LEASEHOLD_FORWARD(MHD_stop_daemon, 1)
LEASEHOLD_FORWARD(MHD_suspend_connection, 1)
LEASEHOLD_FORWARD(MHD_start_daemon_va, 7)
LEASEHOLD_NEED(MHD_get_connection_info)
LEASEHOLD_NEED(MHD_get_daemon_info)

// These two functions are variadic, but no caller passes further arguments, so
// none are forwarded.
const MHD_ConnectionInfo*
MHD_get_connection_info(MHD_Connection* connection,
                        MHD_ConnectionInfoType info_type, ...) {
  return LEASEHOLD_LOAD(MHD_get_connection_info)(connection, info_type);
}

const MHD_DaemonInfo* MHD_get_daemon_info(MHD_Daemon* daemon,
                                          MHD_DaemonInfoType info_type, ...) {
  return LEASEHOLD_LOAD(MHD_get_daemon_info)(daemon, info_type);
}

MHD_Daemon* MHD_start_daemon(unsigned flags, uint16_t port,
                             MHD_AcceptPolicyCallback apc, void* apc_cls,
                             MHD_AccessHandlerCallback dh, void* dh_cls, ...) {
  va_list options;
  va_start(options, dh_cls);
  auto* result
    = MHD_start_daemon_va(flags, port, apc, apc_cls, dh, dh_cls, options);
  va_end(options);
  return result;
}
