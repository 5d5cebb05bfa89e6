// Package pipelines tests penstock sync as users run it: from real MySQL, MariaDB and PostgreSQL into every kind of target. Each target
// is read with a client of its own, and compared with what the source's client reads.
package pipelines
