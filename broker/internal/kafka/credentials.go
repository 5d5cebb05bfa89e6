package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/access"
)

// scramMechanisms are the mechanisms by their numbers in requests.
var scramMechanisms = []access.Mechanism{1: access.SCRAMSHA256, 2: access.SCRAMSHA512}

// describeCredentials returns for which mechanisms users have a password, and nothing of the password itself.
func (s *Server) describeCredentials(
	r *request, req *kmsg.DescribeUserSCRAMCredentialsRequest, resp *kmsg.DescribeUserSCRAMCredentialsResponse,
) {
	resp.Results = []kmsg.DescribeUserSCRAMCredentialsResponseResult{}
	if !r.isAllowedOnCluster(access.Describe) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return
	}

	var names []string
	timesNamed := map[string]int{}
	for _, user := range req.Users {
		if timesNamed[user.Name]++; timesNamed[user.Name] == 1 {
			names = append(names, user.Name)
		}
	}
	if len(req.Users) == 0 {
		for _, user := range s.access.Users() {
			if len(user.Credentials) > 0 {
				names = append(names, user.Name)
			}
		}
	}
	if !r.reserveResponse(int64(len(names)) * partitionErrorBytes) {
		return // the response is not sent
	}

	for _, name := range names {
		infos, err := s.credentialsOf(name)
		if timesNamed[name] > 1 {
			infos, err = infos[:0], fmt.Errorf("the user is named twice: %w", kerr.DuplicateResource)
		}
		resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{
			User:            name,
			ErrorCode:       errorCode(err),
			ErrorMessage:    errorMessage(err),
			CredentialInfos: infos,
		})
	}
}

func (s *Server) credentialsOf(name string) ([]kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo, error) {
	infos := []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{}
	user, _ := s.access.User(name)
	for number, mechanism := range scramMechanisms {
		if credential, exists := user.Credential(mechanism); exists {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
				Mechanism:  int8(number),
				Iterations: int32(credential.Iterations),
			})
		}
	}

	if len(infos) == 0 {
		return infos, fmt.Errorf("the user has no credential: %w", kerr.ResourceNotFound)
	}
	return infos, nil
}

// credentialChange sets a credential of a user, or deletes it.
type credentialChange struct {
	kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	isDeletion bool
}

// alterCredentials sets and deletes passwords. It creates users that do not exist. The client has salted the passwords.
func (s *Server) alterCredentials(
	r *request, req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse,
) {
	resp.Results = []kmsg.AlterUserSCRAMCredentialsResponseResult{}

	var names []string
	changes := map[string][]credentialChange{}
	add := func(change credentialChange) {
		if changes[change.Name] == nil {
			names = append(names, change.Name)
		}
		changes[change.Name] = append(changes[change.Name], change)
	}
	for _, deletion := range req.Deletions {
		add(credentialChange{kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: deletion.Name, Mechanism: deletion.Mechanism}, true})
	}
	for _, upsertion := range req.Upsertions {
		add(credentialChange{upsertion, false})
	}
	if !r.reserveResponse(int64(len(names)) * partitionErrorBytes) {
		return // the response is not sent
	}

	errs := s.changeEach(r, access.Alter, len(names), func(c *access.Changes, i int) error {
		user, _ := c.User(names[i])
		if err := changes[names[i]][0].applyTo(&user); err != nil {
			return err
		}
		if len(changes[names[i]]) > 1 {
			return fmt.Errorf("a user's credentials can't be altered twice in one request: %w", kerr.DuplicateResource)
		}
		return c.PutUser(user)
	})
	for i, err := range errs {
		resp.Results = append(resp.Results,
			kmsg.AlterUserSCRAMCredentialsResponseResult{User: names[i], ErrorCode: errorCode(err), ErrorMessage: errorMessage(err)})
	}
}

func (c credentialChange) applyTo(user *access.User) error {
	if c.Name == "" {
		return fmt.Errorf("the name of the user is empty: %w", kerr.UnacceptableCredential)
	}
	if c.Mechanism < 1 || int(c.Mechanism) >= len(scramMechanisms) {
		return fmt.Errorf("there is no mechanism %d: %w", c.Mechanism, kerr.UnsupportedSaslMechanism)
	}
	mechanism := scramMechanisms[c.Mechanism]

	_, exists := user.Credential(mechanism)
	switch {
	case c.isDeletion && !exists:
		return fmt.Errorf("the user has no credential for %s: %w", mechanism, kerr.ResourceNotFound)
	case c.isDeletion:
		user.RemoveCredential(mechanism)
	case c.Iterations < access.MinIterations || c.Iterations > access.MaxIterations:
		return fmt.Errorf("a credential must have %d to %d iterations: %w",
			access.MinIterations, access.MaxIterations, kerr.UnacceptableCredential)
	case slices.Contains([]int{len(c.Salt), len(c.SaltedPassword)}, 0):
		return fmt.Errorf("the salt or the salted password is empty: %w", kerr.UnacceptableCredential)
	default:
		user.SetCredential(access.NewCredential(mechanism, c.Salt, int(c.Iterations), c.SaltedPassword))
	}
	return nil
}
