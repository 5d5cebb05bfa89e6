// Package textfiletest gives tests a text in the forms in which editors and shells save it.
package textfiletest
