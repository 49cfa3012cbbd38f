// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include <mysql.h>

// The library to load is SOCI's MySQL backend, which in turn loads the client
// library.
#define LEASEHOLD_LIBRARY LEASEHOLD_MYSQL_FILE

LEASEHOLD_FORWARD(mariadb_get_info, 3)
LEASEHOLD_FORWARD(mysql_close, 1)
LEASEHOLD_FORWARD(mysql_errno, 1)
LEASEHOLD_FORWARD(mysql_error, 1)
LEASEHOLD_FORWARD(mysql_fetch_field, 1)
LEASEHOLD_FORWARD(mysql_fetch_lengths, 1)
LEASEHOLD_FORWARD(mysql_fetch_row, 1)
LEASEHOLD_FORWARD(mysql_free_result, 1)
LEASEHOLD_FORWARD(mysql_get_client_version, 0)
LEASEHOLD_FORWARD(mysql_get_socket, 1)
LEASEHOLD_FORWARD(mysql_get_ssl_cipher, 1)
LEASEHOLD_FORWARD(mysql_init, 1)
LEASEHOLD_FORWARD(mysql_next_result, 1)
LEASEHOLD_FORWARD(mysql_num_rows, 1)
LEASEHOLD_FORWARD(mysql_options, 3)
LEASEHOLD_FORWARD(mysql_real_connect, 8)
LEASEHOLD_FORWARD(mysql_real_query, 3)
LEASEHOLD_FORWARD(mysql_server_init, 3)
LEASEHOLD_FORWARD(mysql_set_server_option, 2)
LEASEHOLD_FORWARD(mysql_ssl_set, 6)
LEASEHOLD_FORWARD(mysql_stmt_bind_param, 2)
LEASEHOLD_FORWARD(mysql_stmt_close, 1)
LEASEHOLD_FORWARD(mysql_stmt_errno, 1)
LEASEHOLD_FORWARD(mysql_stmt_error, 1)
LEASEHOLD_FORWARD(mysql_stmt_execute, 1)
LEASEHOLD_FORWARD(mysql_stmt_init, 1)
LEASEHOLD_FORWARD(mysql_stmt_prepare, 3)
LEASEHOLD_FORWARD(mysql_stmt_send_long_data, 4)
LEASEHOLD_FORWARD(mysql_store_result, 1)
LEASEHOLD_NEED(mysql_get_client_info)

// `leasehold version` must work even if the library is missing.
const char* mysql_get_client_info() {
  return real_mysql_get_client_info.is_usable()
           ? LEASEHOLD_LOAD(mysql_get_client_info)()
           : "unavailable";
}
