package message

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"crypto/sha1"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// RocketMQ's limits of a message.
const (
	maxProperties       = 128
	maxPropertyBytes    = 16 << 10 // user properties, tag and keys together
	maxGroupBytes       = 63
	maxRecoveryDuration = time.Hour
)

// These limit what RocketMQ leaves open.
const (
	maxIDBytes    = 1024
	maxOtherBytes = 16 << 10 // born host, trace context and the origin of a dead letter together
)

// Error is the refusal of a message. Its reason is meant for the producer.
type Error struct {
	Code   v2.Code
	Reason string
}

func (e *Error) Error() string { return e.Reason }

func refuse(code v2.Code, format string, a ...any) error {
	return &Error{Code: code, Reason: fmt.Sprintf(format, a...)}
}

// plainBody checks the body of a message, and returns it without its encoding.
func plainBody(m *v2.Message, limit int) ([]byte, error) {
	body := m.GetBody()
	if !matchesDigest(body, m.GetSystemProperties().GetBodyDigest()) {
		return nil, refuse(v2.Code_MESSAGE_CORRUPTED, "the body does not match its digest")
	}

	if len(body) > 0 && m.GetSystemProperties().GetBodyEncoding() == v2.Encoding_GZIP {
		reader, err := gzip.NewReader(bytes.NewReader(body))
		if err == nil {
			body, err = io.ReadAll(io.LimitReader(reader, int64(limit)+1))
		}
		if err != nil {
			return nil, refuse(v2.Code_MESSAGE_CORRUPTED, "the body is not valid gzip, although its encoding says so")
		}
	}

	switch {
	case len(body) == 0:
		return nil, refuse(v2.Code_MESSAGE_BODY_EMPTY, "the message has no body")
	case len(body) > limit:
		return nil, refuse(v2.Code_MESSAGE_BODY_TOO_LARGE, "the body has more than %d bytes", limit)
	}
	return body, nil
}

// matchesDigest reports whether a body has the digest, if there is one. Clients write a CRC in hexadecimal, with or
// without leading zeros, or in decimal.
func matchesDigest(body []byte, digest *v2.Digest) bool {
	given := digest.GetChecksum()
	if given == "" {
		return true
	}

	switch digest.Type {
	case v2.DigestType_CRC32:
		sum := uint64(crc32.ChecksumIEEE(body))
		asHex, err := strconv.ParseUint(given, 16, 32)
		return err == nil && asHex == sum || given == strconv.FormatUint(sum, 10)
	case v2.DigestType_MD5:
		sum := md5.Sum(body)
		return strings.EqualFold(given, upperHex(sum[:]))
	case v2.DigestType_SHA1:
		sum := sha1.Sum(body)
		return strings.EqualFold(given, upperHex(sum[:]))
	}
	return true
}

// checkProperties checks everything but the body, and returns about how many bytes the values of the headers have.
func checkProperties(m *v2.Message) (size int, err error) {
	if len(m.GetUserProperties()) > maxProperties {
		return 0, refuse(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE, "the message has more than %d properties", maxProperties)
	}
	for name, value := range m.GetUserProperties() {
		if isReserved(name) {
			return 0, refuse(v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "the property name %s is reserved", name)
		}
		if hasControl(name) || hasControl(value) {
			return 0, refuse(v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY, "property %.100q has a control character", name)
		}
		size += len(name) + len(value)
	}

	system := m.GetSystemProperties()
	if err := checkSystem(system); err != nil {
		return 0, err
	}
	size += len(system.GetTag())
	for _, key := range system.Keys {
		size += len(key)
	}
	if size > maxPropertyBytes {
		return 0, refuse(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE,
			"properties, tag and keys have %d bytes together, and the limit is %d", size, maxPropertyBytes)
	}

	origin := system.DeadLetterQueue
	other := len(system.BornHost) + len(system.GetTraceContext()) + len(origin.GetTopic()) + len(origin.GetMessageId())
	if other > maxOtherBytes {
		return 0, refuse(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE,
			"born host, trace context and origin have %d bytes together, and the limit is %d", other, maxOtherBytes)
	}
	return size + other + len(system.MessageId) + len(system.GetMessageGroup()), nil
}

func checkSystem(system *v2.SystemProperties) error {
	if id := system.GetMessageId(); strings.TrimSpace(id) == "" || len(id) > maxIDBytes {
		return refuse(v2.Code_ILLEGAL_MESSAGE_ID, "the message needs an id of 1 to %d bytes", maxIDBytes)
	}
	if tag := system.GetTag(); !isLabel(tag) || strings.Contains(tag, "|") {
		return refuse(v2.Code_ILLEGAL_MESSAGE_TAG, "tag %.100q is blank, or has a | or a control character", tag)
	}
	for _, key := range system.Keys {
		if !isLabel(key) {
			return refuse(v2.Code_ILLEGAL_MESSAGE_KEY, "key %.100q is blank, or has a control character", key)
		}
	}
	if group := system.GetMessageGroup(); !isLabel(group) || len(group) > maxGroupBytes {
		return refuse(v2.Code_ILLEGAL_MESSAGE_GROUP,
			"message group %.100q is blank, or has a control character or more than %d bytes", group, maxGroupBytes)
	}

	if t := system.DeliveryTimestamp; t != nil && !t.IsValid() {
		return refuse(v2.Code_ILLEGAL_DELIVERY_TIME, "the delivery time is not within the years 1 to 9999")
	}
	if system.OrphanedTransactionRecoveryDuration.AsDuration() > maxRecoveryDuration {
		return refuse(v2.Code_BAD_REQUEST, "the recovery duration of a transaction may be one hour at most")
	}
	return nil
}

// isLabel reports whether a text can be a tag, a key or a message group. An empty one counts as not set.
func isLabel(text string) bool {
	return text == "" || strings.TrimSpace(text) != "" && !hasControl(text)
}

func hasControl(text string) bool { return strings.ContainsFunc(text, unicode.IsControl) }
