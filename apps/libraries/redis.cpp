// SPDX-License-Identifier: Apache-2.0
#include "on_demand.hpp"

#include <hiredis/hiredis.h>

#define LEASEHOLD_LIBRARY LEASEHOLD_REDIS_FILE

LEASEHOLD_FORWARD(freeReplyObject, 1)
LEASEHOLD_FORWARD(redisReaderCreate, 0)
LEASEHOLD_FORWARD(redisReaderFeed, 3)
LEASEHOLD_FORWARD(redisReaderFree, 1)
LEASEHOLD_FORWARD(redisReaderGetReply, 2)
