package login

import (
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The settings that say who the user of a certificate is. The second is not Kafka's.
const (
	MappingRulesKey = "ssl.principal.mapping.rules"
	NameSourceKey   = "ssl.principal.source"
)

// NameMapping finds the user of a certificate.
type NameMapping struct {
	source string // subject, san-uri or san-dns
	rules  []nameRule
}

// nameRule is RULE:pattern/replacement/[LU], or DEFAULT if it has no pattern.
type nameRule struct {
	pattern     *regexp.Regexp
	replacement string
	changeCase  func(string) string // may be nil
}

var (
	nextRule      = regexp.MustCompile(`^\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)`)
	inReplacement = regexp.MustCompile(`\\.|\$\d|\$\{\w+\}|\$`)
)

// NewNameMapping returns the mapping that MappingRulesKey and NameSourceKey describe.
func NewNameMapping(settings map[string]string) (*NameMapping, error) {
	const maxRulesBytes = 4096

	m := &NameMapping{source: cmp.Or(strings.TrimSpace(settings[NameSourceKey]), "subject")}
	if !slices.Contains([]string{"subject", "san-uri", "san-dns"}, m.source) {
		return nil, fmt.Errorf("%s must be subject, san-uri or san-dns, not %q", NameSourceKey, m.source)
	}

	rest := cmp.Or(strings.TrimSpace(settings[MappingRulesKey]), "DEFAULT")
	if len(rest) > maxRulesBytes {
		return nil, fmt.Errorf("%s has more than %d bytes", MappingRulesKey, maxRulesBytes)
	}
	for rest != "" {
		match := nextRule.FindStringSubmatch(rest)
		if match == nil {
			return nil, fmt.Errorf("%s: %q is neither DEFAULT nor RULE:pattern/replacement/[LU]", MappingRulesKey, rest)
		}

		rule, err := newNameRule(match)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", MappingRulesKey, err)
		}
		m.rules, rest = append(m.rules, rule), rest[len(match[0]):]
	}
	return m, nil
}

func newNameRule(match []string) (rule nameRule, err error) {
	if !strings.Contains(match[0], "RULE:") {
		return rule, nil
	}

	// Java's replacements escape with a backslash, and $1x is the first group before an x.
	rule.replacement = inReplacement.ReplaceAllStringFunc(match[2], func(part string) string {
		switch {
		case part == "$" || part == `\$`:
			return "$$"
		case part[0] == '\\':
			return part[1:]
		case part[1] == '{':
			return part
		}
		return "${" + part[1:] + "}"
	})
	rule.changeCase = map[string]func(string) string{"L": strings.ToLower, "U": strings.ToUpper}[match[3]]
	rule.pattern, err = regexp.Compile("^(?:" + match[1] + ")$")
	return rule, err
}

// userOf returns the user of a certificate. A nil mapping returns its distinguished name.
func (m *NameMapping) userOf(certificate *x509.Certificate) (string, error) {
	if m == nil {
		return distinguishedName(certificate.RawSubject)
	}

	name, err := m.nameIn(certificate)
	if err != nil {
		return "", err
	}
	for _, rule := range m.rules {
		if rule.pattern == nil {
			return name, nil
		}
		if rule.pattern.MatchString(name) {
			name = rule.pattern.ReplaceAllString(name, rule.replacement)
			if rule.changeCase != nil {
				name = rule.changeCase(name)
			}
			return name, nil
		}
	}
	return "", fmt.Errorf("none of %s matches %s", MappingRulesKey, name)
}

func (m *NameMapping) nameIn(certificate *x509.Certificate) (string, error) {
	switch {
	case m.source == "subject":
		return distinguishedName(certificate.RawSubject)
	case m.source == "san-uri" && len(certificate.URIs) > 0:
		return certificate.URIs[0].String(), nil
	case m.source == "san-dns" && len(certificate.DNSNames) > 0:
		return certificate.DNSNames[0], nil
	}
	return "", fmt.Errorf("the certificate has no %s (%s)", m.source, NameSourceKey)
}

// keywords are the attributes that RFC 2253 has names for, by their object identifiers.
var keywords = map[string]string{
	"2.5.4.3":                    "CN",
	"2.5.4.6":                    "C",
	"2.5.4.7":                    "L",
	"2.5.4.8":                    "ST",
	"2.5.4.9":                    "STREET",
	"2.5.4.10":                   "O",
	"2.5.4.11":                   "OU",
	"0.9.2342.19200300.100.1.1":  "UID",
	"0.9.2342.19200300.100.1.25": "DC",
}

// attributeSET is a part of a distinguished name. Package asn1 needs the end of this name to read a set.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// distinguishedName returns a subject as Java's X500Principal writes it, so that rules from Kafka name the same users.
// Package pkix writes several attributes differently.
func distinguishedName(subject []byte) (string, error) {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(subject, &sets); err != nil {
		return "", errors.New("the subject of the certificate can't be read")
	}

	var parts []string
	for _, set := range slices.Backward(sets) {
		var attributes []string
		for _, attribute := range set {
			var text string
			_, err := asn1.Unmarshal(attribute.Value.FullBytes, &text)

			keyword := keywords[attribute.Type.String()]
			if keyword != "" && err == nil {
				attributes = append(attributes, keyword+"="+escapeAttribute(text))
			} else {
				attributes = append(attributes,
					cmp.Or(keyword, attribute.Type.String())+"=#"+hex.EncodeToString(attribute.Value.FullBytes))
			}
		}
		parts = append(parts, strings.Join(attributes, "+"))
	}
	return strings.Join(parts, ","), nil
}

func escapeAttribute(text string) string {
	first, end := len(text)-len(strings.TrimLeft(text, " \r")), len(strings.TrimRight(text, " \r"))

	var escaped strings.Builder
	for i, r := range text {
		switch {
		case r == 0:
			escaped.WriteString(`\00`)
			continue
		case i < first || i >= end || strings.ContainsRune(`,=+<>#;"\`, r):
			escaped.WriteByte('\\')
		}
		escaped.WriteRune(r)
	}
	return escaped.String()
}
