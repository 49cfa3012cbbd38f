// SPDX-License-Identifier: Apache-2.0
//
// Makes untrusted text safe for terminals, logs and shells.
#pragma once

#include <string>
#include <string_view>

namespace leasehold::app {

/// A JSON string on one line, with all that a terminal would obey escaped.
std::string to_json_string(std::string_view text);

/// Text, or JSON, with what terminals would obey behind a backslash, save for
/// line ends and tabs.
std::string visible(std::string_view text);

/// Text as one line that a terminal can show: control characters and bytes
/// that are not UTF-8 are escaped.
std::string on_one_line(std::string_view text);

/// An ID for people: two that differ look different, also where one has a blank
/// at its end, or one that is no U+0020.
std::string shown_id(std::string_view id);

/// An ID as one line that can be read back: as it is, or, if that would not be
/// one line that a terminal can show, as a JSON string in its quotes. So is an
/// ID that starts with a quote.
std::string as_name(const std::string& id);

/// A word as a shell reads it.
std::string shell_word(const std::string& word);

/// Covers "PASSWORD" in SCHEME://USER:PASSWORD@HOST and in password=PASSWORD:
/// arguments are repeated in messages, and a URL may stand where it does not
/// belong. A long word may have been cut before its "@".
std::string without_passwords(std::string text);

} // namespace leasehold::app
