// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include <nghttp2/nghttp2.h>

#define LEASEHOLD_LIBRARY LEASEHOLD_ETCD_FILE

LEASEHOLD_FORWARD(nghttp2_session_callbacks_del, 1)
LEASEHOLD_FORWARD(nghttp2_session_callbacks_new, 1)
LEASEHOLD_FORWARD(nghttp2_session_callbacks_set_on_data_chunk_recv_callback, 2)
LEASEHOLD_FORWARD(nghttp2_session_callbacks_set_on_header_callback, 2)
LEASEHOLD_FORWARD(nghttp2_session_callbacks_set_on_stream_close_callback, 2)
LEASEHOLD_FORWARD(nghttp2_session_check_request_allowed, 1)
LEASEHOLD_FORWARD(nghttp2_session_client_new, 3)
LEASEHOLD_FORWARD(nghttp2_session_del, 1)
LEASEHOLD_FORWARD(nghttp2_session_mem_recv, 3)
LEASEHOLD_FORWARD(nghttp2_session_mem_send, 2)
LEASEHOLD_FORWARD(nghttp2_session_set_local_window_size, 4)
LEASEHOLD_FORWARD(nghttp2_session_want_read, 1)
LEASEHOLD_FORWARD(nghttp2_strerror, 1)
LEASEHOLD_FORWARD(nghttp2_submit_request, 6)
LEASEHOLD_FORWARD(nghttp2_submit_settings, 4)
