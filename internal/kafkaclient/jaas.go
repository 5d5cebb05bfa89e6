package kafkaclient

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// jaasToken matches the next token of sasl.jaas.config, as Kafka sets up Java's StreamTokenizer: blanks, a comment, a
// quoted string, a word, or any other character. A single slash begins a comment, too. Unlike in Java, a word may begin
// with a digit, a dot or a dash.
var jaasToken = regexp.MustCompile(`(?s)[\x00- ]+|/\*.*?(?:\*/|$)|/[^\r\n]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` +
	`[\w$.\x{A0}-\x{10FFFF}-]+|.`)

// errLoginModule does not quote the setting, which has a password.
var errLoginModule = errors.New(`sasl.jaas.config must have the form: LoginModule required username="…" password="…";`)

// JAASKey is the setting with a client's login module.
const JAASKey = "sasl.jaas.config"

var knownLoginModules = []string{
	"org.apache.kafka.common.security.plain.PlainLoginModule",
	"org.apache.kafka.common.security.scram.ScramLoginModule",
	"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
}

// CheckLoginModule returns an error unless sasl.jaas.config has exactly one of the modules whose options are read here.
// No module is ever loaded, but a Java worker that takes the connector over would load it (CVE-2023-25194).
func CheckLoginModule(jaas string) error {
	class, _, err := parseLoginModule(jaas)
	if err == nil && !slices.Contains(knownLoginModules, class) {
		return errors.New("the login module of sasl.jaas.config must be one of " + strings.Join(knownLoginModules, ", "))
	}
	return err
}

// parseLoginModule reads sasl.jaas.config, which configures one Java login module: its class, a flag, options of the form
// name=value, and a semicolon.
func parseLoginModule(jaas string) (class string, options map[string]string, err error) {
	tokens := slices.DeleteFunc(jaasToken.FindAllString(jaas, -1), func(token string) bool {
		return token[0] <= ' ' || token[0] == '/'
	})
	const beforeOptions, perOption = 2, 3
	if len(tokens) <= beforeOptions || slices.Index(tokens, ";") != len(tokens)-1 {
		return "", nil, errLoginModule
	}

	options = map[string]string{}
	for option := range slices.Chunk(tokens[beforeOptions:len(tokens)-1], perOption) {
		if len(option) < perOption || option[1] != "=" {
			return "", nil, errLoginModule
		}
		options[unquoteJAAS(option[0])] = unquoteJAAS(option[2])
	}
	return tokens[0], options, nil
}

// readLoginModule returns user and password of sasl.jaas.config.
func readLoginModule(jaas string) (user, password string, err error) {
	_, options, err := parseLoginModule(jaas)
	user, hasUser := options["username"]
	password, hasPassword := options["password"]
	if err != nil || !hasUser || !hasPassword {
		return "", "", errLoginModule
	}
	return user, password, nil
}

// unquoteJAAS returns the text of a word or of a quoted string.
func unquoteJAAS(token string) string {
	if len(token) < 2 || !strings.ContainsAny(token[:1], `"'`) {
		return token
	}
	return unescapeJAAS(token[1 : len(token)-1])
}

// jaasEscape matches an escape in a quoted string of sasl.jaas.config: a backslash, and up to three octal digits or any
// other character.
var jaasEscape = regexp.MustCompile(`(?s)\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)`)

// unescapeJAAS undoes the escapes in a quoted string as Java's StreamTokenizer does, with which Kafka reads
// sasl.jaas.config.
func unescapeJAAS(quoted string) string {
	return jaasEscape.ReplaceAllStringFunc(quoted, func(escape string) string {
		escaped := escape[1:]
		if code, err := strconv.ParseUint(escaped, 8, 8); err == nil {
			return string(rune(code))
		}

		switch escaped {
		case "a":
			return "\a"
		case "b":
			return "\b"
		case "f":
			return "\f"
		case "n":
			return "\n"
		case "r":
			return "\r"
		case "t":
			return "\t"
		case "v":
			return "\v"
		}
		return escaped
	})
}
