// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <netdb.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app::http {

/// Owns the result of getaddrinfo.
using address_list = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

/// The name in a `Host:`, without port and in small letters.
std::string name_in_host(std::string_view host);

/// Whether a server may answer to that name. A page that somebody looks at can
/// let its own name stand for our address, and so read what a browser gets
/// from us. No such name is an address, has no dot or an ending that is
/// nobody's to buy, is that of this machine, or one of `more`.
/// @param own The name of this machine.
bool may_answer_to(const std::string& name, const std::string& own,
                   const std::vector<std::string>& more);

/// What this machine calls itself.
std::string machine_name();

/// The same with its domain, which may have to be asked for over the network.
std::string full_machine_name();

} // namespace leasehold::app::http
