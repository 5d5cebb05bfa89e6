// Package textfile reads the files and streams that users hand to Penstock, however their editors have saved them.
//
// [Decode] and [ReadFile] are for what is read as a whole: configurations, secrets, certificates and requests. [NewScanner]
// and [Encoding.CutLine] are for records, which are read line by line. All of them drop byte order marks, return UTF-8,
// and take LF and CRLF for line ends. None of them removes spaces.
//
// A CR alone ends a line in what is read as a whole. In a text that is still growing, it may as well be part of a record
// whose LF is yet to come, so there the user chooses the [LineEnds].
//
// Text is in UTF-8, unless it has a byte order mark or the user names an encoding for [Lookup]. No encoding is guessed, and no
// byte is replaced. What is not valid in its encoding stays invalid after the conversion, so that [CheckUTF8] and
// [Encoding.DecodeLine] refuse it.
package textfile
