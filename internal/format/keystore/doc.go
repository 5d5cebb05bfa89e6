// Package keystore reads certificates and private keys from the files that Java's programs are configured with: JKS,
// PKCS12 and PEM. The content of a file decides its format, not its name.
//
// A connector's configuration may name any file, so only small regular files are read, and no length in them is
// believed. An error of a Store names neither the file nor a key of the configuration: the caller adds both.
package keystore
