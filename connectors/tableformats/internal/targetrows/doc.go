// Package targetrows has what the targets of pipelines do with rows, whichever table format they write.
package targetrows
