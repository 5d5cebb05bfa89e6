package broker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A user who configures a protection that the broker does not have must not believe that it is in force. So the broker refuses
// to start, where other unknown settings only get a warning.

// protections are the settings of Kafka that say who may connect, or who may do what. An entry that ends in a dot stands for all
// settings that begin with it.
var protections = []string{
	"authorizer.",
	"client.quota.callback.class",
	"connections.max.reauth.ms",
	"delegation.token.",
	"max.connection.creation.rate",
	"max.connections.per.ip",
	"max.connections.per.ip.overrides",
	mqttTLSRequired,
	"password.encoder.",
	"principal.builder.class",
	rocketMQTLSRequired,
	"sasl.",
	"security.",
	"ssl.",
	"super.users",
}

// harmless are settings of Kafka that the broker does not need. Most are for connections between brokers.
var harmless = []string{
	"sasl.mechanism.controller.protocol",
	"sasl.mechanism.inter.broker.protocol",
	"sasl.server.max.receive.size",
	"security.inter.broker.protocol",
	"ssl.allow.dn.changes",
	"ssl.allow.san.changes",
	"ssl.endpoint.identification.algorithm",
	"ssl.protocol",
}

// javaClasses has, for the settings that name a Java class, the classes whose work the broker does itself.
var javaClasses = map[string][]string{
	authorizerName:                       {"StandardAuthorizer", "AclAuthorizer"},
	"principal.builder.class":            {"DefaultKafkaPrincipalBuilder"},
	"sasl.server.callback.handler.class": {"OAuthBearerValidatorCallbackHandler"},
	"sasl.jaas.config":                   {"ScramLoginModule", "PlainLoginModule", "OAuthBearerLoginModule"},
}

// A name that is at most maxTypoEdits edits away from that of a protection is taken for a misspelling of it.
const maxTypoEdits = 2

// checkProtections returns an error if a setting asks for a protection that the broker does not have. It never quotes a value.
func checkProtections(given map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		value := strings.TrimSpace(given[name])
		_, key, _ := cutListener(name)
		classes, namesClass := javaClasses[key]
		class, _, _ := strings.Cut(value, " ")

		switch {
		case value == "":
		case key == "sasl.jaas.config" && strings.Contains(value, "user_"):
			return fmt.Errorf("broker.%s has users, which are not read from there: remove it, and run penstock user create", name)
		case namesClass && !slices.Contains(classes, class[strings.LastIndexByte(class, '.')+1:]):
			return fmt.Errorf("broker.%s: no Java class can be loaded, and the broker only does the work of %s",
				name, strings.Join(classes, ", "))
		case !isKnown(name) && isProtection(key):
			return fmt.Errorf("broker.%s: the broker has no such setting, so it would protect nothing. Remove it; docs/operation/security.md "+
				"lists those that there are", name)
		}
	}
	return nil
}

// CheckUnprefixed returns an error if settings without the prefix "broker." look like protections of the broker. Kafka's
// server.properties has them so, and users copy them.
func CheckUnprefixed(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		_, key, _ := cutListener(name)
		value := strings.TrimSpace(values[name])
		asksForNothing := value == "" || strings.EqualFold(value, "PLAINTEXT") || value == "none"
		if name != superUsers && !asksForNothing && (isProtection(key) || key == protocolMap) {
			return fmt.Errorf("%s would protect nothing: write broker.%[1]s for the broker, or see docs/operation/security.md for the "+
				"REST interface", name)
		}
	}
	return nil
}

// isKnown reports whether the broker reads a setting, or has no need of it.
func isKnown(name string) bool {
	_, key, isForListener := cutListener(name)
	if slices.Contains(SecurityKeys, key) || slices.Contains(harmless, key) || javaClasses[key] != nil {
		return true
	}
	if isForListener {
		return slices.Contains(limitKeys, key)
	}
	return slices.ContainsFunc(Keys, func(k Key) bool { return k.Name == key })
}

// isProtection reports whether a setting is one of the protections. It also recognizes some misspelled names.
func isProtection(name string) bool {
	return slices.ContainsFunc(protections, func(protection string) bool {
		if strings.HasSuffix(protection, ".") {
			return strings.HasPrefix(name, protection)
		}
		return editDistance(name, protection) <= maxTypoEdits
	})
}
