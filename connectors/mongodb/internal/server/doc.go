// Package server connects to MongoDB, and says what its errors mean. The source and the sink share it.
package server
