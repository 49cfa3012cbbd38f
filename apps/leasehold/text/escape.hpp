// SPDX-License-Identifier: Apache-2.0
//
// Makes untrusted text safe for terminals, logs and shells.
#pragma once

#include <string>
#include <string_view>

namespace leasehold::app {

/// A JSON string on one line, with control characters escaped.
std::string to_json_string(std::string_view text);

/// Escapes control characters other than newlines and tabs. Keeps JSON valid.
std::string visible(std::string_view text);

/// Text as one line that a terminal can show: control characters and bytes
/// that are not UTF-8 are escaped.
std::string on_one_line(std::string_view text);

/// Formats an ID for people, so that different IDs look different, even if they
/// differ only in trailing or unusual spaces.
std::string shown_id(std::string_view id);

/// An ID as a line that scripts can read back: verbatim, or as a JSON string if
/// it needs escaping or starts with a quote.
std::string as_name(const std::string& id);

/// Quotes a word for the shell if necessary.
std::string shell_word(const std::string& word);

/// Where the value of the next `password=` begins, or `npos`. The name may be
/// percent-encoded, as in pass%77ord=, or be the end of a longer one.
std::size_t find_password(std::string_view text, std::size_t from = 0);

/// Masks PASSWORD in SCHEME://USER:PASSWORD@HOST and in password=PASSWORD.
/// Messages echo arguments, and any of them may be a misplaced URL, possibly
/// truncated before its "@".
std::string without_passwords(std::string text);

/// "leasehold VERB ID", ready to be pasted into a shell.
std::string unit_command(std::string_view verb, std::string_view work_id);

} // namespace leasehold::app
