// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace leasehold::app::http {

/// Returns the name in a `Host:` header, without the port and in lower case.
std::string name_in_host(std::string_view host);

/// Whether the server may answer a request whose `Host:` header has `name`. The
/// check prevents DNS rebinding, by which a web page makes its own name resolve
/// to our address. Safe names are addresses, names without a dot or with a
/// reserved ending, this machine's name, and those in `more`.
/// @param own The name of this machine.
bool may_answer_to(const std::string& name, const std::string& own,
                   const std::vector<std::string>& more);

/// Returns the host name with its domain, or an empty string if the lookup
/// fails. This may need a DNS query.
std::string full_machine_name();

} // namespace leasehold::app::http
