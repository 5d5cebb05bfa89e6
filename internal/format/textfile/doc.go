// Package textfile reads the files and streams that users hand to Penstock, however their editors have saved them.
//
// [Decode] and [ReadFile] are for what is read as a whole: configurations, secrets, certificates and requests. [NewScanner]
// and [Encoding.CutLine] are for records, which are read line by line. All of them drop byte order marks, convert UTF-16
// and UTF-32 to UTF-8, and take LF and CRLF for line ends. None of them removes spaces.
//
// A CR alone ends a line in what is read as a whole. In a text that is still growing, it may as well be part of a record
// whose LF is yet to come, so there the user chooses the [LineEnds].
//
// Other encodings can't be told from their bytes, so they are never guessed. Callers refuse such text with [CheckUTF8],
// warn of it, or let the user name an encoding for [Lookup]. Nor is the encoding changed within a file: [Encoding.CheckLine]
// refuses a line that clearly has another one.
package textfile
