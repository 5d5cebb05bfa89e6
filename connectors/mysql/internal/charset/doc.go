// Package charset converts text in the character sets of MySQL and MariaDB to UTF-8.
//
// The result is that of the server's CONVERT(text USING utf8mb4), so a character without a Unicode equivalent becomes
// a question mark. It is always valid UTF-8: surrogates, and bytes that form no character, become U+FFFD.
//
// Most mappings come from golang.org/x/text. differences.txt lists the characters that the servers map differently. To
// generate it from a real server, run the tests of this package with -generate.
package charset
