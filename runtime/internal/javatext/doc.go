// Package javatext writes primitive values as Kafka Connect's Values.convertToString does. That is the text of headers,
// and of values that are cast to strings.
package javatext
