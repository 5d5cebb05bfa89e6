// Package awsiam makes the tokens that Amazon RDS and Aurora take in the place of a password. It also signs the
// requests for Amazon OpenSearch Service.
//
// A token is a request that is signed with the process's AWS credentials, so making one needs no call to AWS. It is valid for 15
// minutes, and only the login checks it. So a connector asks for a new token for each connection. The server gets the token as
// clear text, which is why the connectors must require TLS.
//
// The AWS SDK finds and renews the credentials. It is not set up before the first token is needed.
package awsiam
