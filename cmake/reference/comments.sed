# Adapts the comments of a header to Doxygen, and keeps the line numbers.

# The comment at the top describes the file.
1s|^// SPDX.*|/// @file|
2,/^#pragma once/s|^//+|///|

# Markdown indents code by four spaces, the headers by two.
s|^( *///)   |\1     |

# Doxygen garbles the end of a block comment in sample code.
s|^( *///.*)/\* (.*) \*/|\1\2|
