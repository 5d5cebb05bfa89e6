// Package textfile reads the files and streams that users hand to Penstock, however their editors have saved them.
//
// [Decode] and [ReadFile] are for what is read as a whole: configurations, secrets, certificates and requests. [Scanner] and
// [Encoding.CutLine] are for records, which are read line by line. All of them drop byte order marks, convert UTF-16
// and UTF-32 to UTF-8, and take LF, CRLF and CR for line ends. None of them removes spaces.
//
// Other encodings can't be told from their bytes, so they are never guessed. Callers refuse such text with [CheckUTF8],
// warn of it, or let the user name an encoding for [Lookup].
package textfile
