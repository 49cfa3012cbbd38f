// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include <libpq-fe.h>

#define LEASEHOLD_LIBRARY LEASEHOLD_POSTGRESQL_FILE

LEASEHOLD_FORWARD(PQbackendPID, 1)
LEASEHOLD_FORWARD(PQclear, 1)
LEASEHOLD_FORWARD(PQconndefaults, 0)
LEASEHOLD_FORWARD(PQconnectPoll, 1)
LEASEHOLD_FORWARD(PQconnectStart, 1)
LEASEHOLD_FORWARD(PQconnectStartParams, 3)
LEASEHOLD_FORWARD(PQconnectionNeedsPassword, 1)
LEASEHOLD_FORWARD(PQconninfo, 1)
LEASEHOLD_FORWARD(PQconninfoFree, 1)
LEASEHOLD_FORWARD(PQconninfoParse, 2)
LEASEHOLD_FORWARD(PQconsumeInput, 1)
LEASEHOLD_FORWARD(PQdb, 1)
LEASEHOLD_FORWARD(PQenterPipelineMode, 1)
LEASEHOLD_FORWARD(PQerrorMessage, 1)
LEASEHOLD_FORWARD(PQexitPipelineMode, 1)
LEASEHOLD_FORWARD(PQfinish, 1)
LEASEHOLD_FORWARD(PQflush, 1)
LEASEHOLD_FORWARD(PQfname, 2)
LEASEHOLD_FORWARD(PQfreemem, 1)
LEASEHOLD_FORWARD(PQgetResult, 1)
LEASEHOLD_FORWARD(PQgetisnull, 3)
LEASEHOLD_FORWARD(PQgetlength, 3)
LEASEHOLD_FORWARD(PQgetvalue, 3)
LEASEHOLD_FORWARD(PQisBusy, 1)
LEASEHOLD_FORWARD(PQnfields, 1)
LEASEHOLD_FORWARD(PQnotifies, 1)
LEASEHOLD_FORWARD(PQntuples, 1)
LEASEHOLD_FORWARD(PQpipelineStatus, 1)
LEASEHOLD_FORWARD(PQpipelineSync, 1)
LEASEHOLD_FORWARD(PQresultErrorField, 2)
LEASEHOLD_FORWARD(PQresultStatus, 1)
LEASEHOLD_FORWARD(PQsendPrepare, 5)
LEASEHOLD_FORWARD(PQsendQuery, 2)
LEASEHOLD_FORWARD(PQsendQueryParams, 8)
LEASEHOLD_FORWARD(PQsendQueryPrepared, 7)
LEASEHOLD_FORWARD(PQsetErrorVerbosity, 2)
LEASEHOLD_FORWARD(PQsetNoticeReceiver, 3)
LEASEHOLD_FORWARD(PQsetnonblocking, 2)
LEASEHOLD_FORWARD(PQsocket, 1)
LEASEHOLD_FORWARD(PQstatus, 1)
LEASEHOLD_FORWARD(PQuser, 1)
LEASEHOLD_NEED(PQlibVersion)

// `leasehold version` must work even if the library is missing.
int PQlibVersion() {
  return real_PQlibVersion.is_usable() ? LEASEHOLD_LOAD(PQlibVersion)() : 0;
}
