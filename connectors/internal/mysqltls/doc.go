// Package mysqltls lets the connectors make TLS connections to MySQL 5.7.
//
// That version has no ECDHE, and Go has no DHE, so they share only cipher suites with RSA key exchange. Go does not offer
// those by default. Community builds before 5.7.28 also lack TLS 1.2.
package mysqltls
