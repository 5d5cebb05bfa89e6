package store

import "strings"

// AppendEscaped percent-encodes all bytes but letters, digits and - _ . ~. The result is one part of a path in any store,
// and readers of Hive partitions decode it.
func AppendEscaped(dst []byte, s string) []byte {
	const hexDigits = "0123456789ABCDEF"

	for i := range len(s) {
		c := s[i]
		isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		if isLetter || isDigit || strings.IndexByte("-_.~", c) >= 0 {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return dst
}
