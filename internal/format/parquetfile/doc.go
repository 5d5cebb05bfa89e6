// Package parquetfile opens Parquet files for reading with parquet-go. Code that reads values must not call parquet.OpenFile.
//
// parquet-go 0.32 can't be trusted to decompress. It ignores the result of a codec that has not written into the buffer it was
// given, which the LZ4 codec does whenever a page has kept more than a third of its size. The values then come from whatever
// that buffer held before. The library also lacks Hadoop's LZ4, refuses some valid footers, and lets a damaged page take any
// amount of memory. Since its codecs can't be replaced, this package decompresses and checks the pages (codecs.go), and presents
// them to the library as those of a file without compression (pages.go).
package parquetfile
