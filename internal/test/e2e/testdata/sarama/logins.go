package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// tryLogins produces a record for each line of stdin, and prints "ok" or the error. See loginAttempt in logins_test.go for the
// lines.
func tryLogins() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if err := tryLogin(strings.Fields(lines.Text())); err != nil {
			fmt.Println(strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok")
		}
	}
}

func tryLogin(attempt []string) error {
	address, protocol, mechanism, secret := attempt[0], attempt[1], attempt[2], attempt[3]
	authority, err := os.ReadFile(attempt[4])
	if err != nil {
		return err
	}

	c := config()
	c.Producer.Return.Successes, c.Metadata.Retry.Max = true, 0
	if c.Net.TLS.Enable = strings.HasSuffix(protocol, "SSL"); c.Net.TLS.Enable {
		c.Net.TLS.Config = &tls.Config{RootCAs: x509.NewCertPool()}
		c.Net.TLS.Config.RootCAs.AppendCertsFromPEM(authority)
	}
	if protocol == "SSL" {
		own, err := tls.LoadX509KeyPair(secret, secret)
		if err != nil {
			return err
		}
		c.Net.TLS.Config.Certificates = []tls.Certificate{own}
	}

	sasl := &c.Net.SASL
	sasl.Enable, sasl.Mechanism, sasl.User, sasl.Password = protocol != "SSL", sarama.SASLMechanism(mechanism), "shop", secret
	sasl.TokenProvider = givenToken(secret)
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		return &scramClient{hash: map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}[mechanism]}
	}

	producer, err := sarama.NewSyncProducer([]string{address}, c)
	if err != nil {
		return err
	}
	defer producer.Close()
	_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: "shop", Value: sarama.StringEncoder("v")})
	return err
}

type givenToken string

func (t givenToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}

type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *scramClient) Begin(user, password, actsAs string) error {
	client, err := c.hash.NewClient(user, password, actsAs)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}
