package access

import "fmt"

// FirstUserAdvice is the part of an error that tells how to create the first user before a server runs.
const FirstUserAdvice = "set PENSTOCK_BOOTSTRAP_USER and PENSTOCK_BOOTSTRAP_PASSWORD_FILE to create the first user"

// OpenWarning is the warning for a listener that other machines can reach while the store is open.
const OpenWarning = "there are no users, so whoever reaches this address may do everything (allow.insecure.listeners)"

// OpenListenerError returns the error of a server that would be open to other machines. key is the setting with the address.
func OpenListenerError(key, address string) error {
	return fmt.Errorf("%s: other machines can reach %s, and there are no users, so they could do everything. Either %s, "+
		"or set allow.insecure.listeners=true", key, address, FirstUserAdvice)
}
