package azure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/penstockio/penstock/internal/objstore"
)

// Options say how a container is reached. Without a key or a token, those in AZURE_STORAGE_KEY and AZURE_STORAGE_SAS_TOKEN are used,
// or else the library's chain DefaultAzureCredential.
type Options struct {
	Endpoint string // of the account's blob service; empty: it follows from the location

	AccountKey string
	SASToken   string

	Transport http.RoundTripper
}

// Bucket implements [objstore.Bucket].
type Bucket struct {
	client *container.Client
}

// ErrAccountKey is the error for a key that can't be one.
var ErrAccountKey = errors.New("the key of the account is not in base64")

// New returns the container of a location. It sends no request.
func New(l objstore.Location, o Options) (_ *Bucket, err error) {
	endpoint, ok := objstore.ParseEndpoint(cmp.Or(o.Endpoint, "https://"+l.Account+".blob."+l.Domain))
	if !ok {
		return nil, errors.New("the endpoint must be http(s)://host:port, which may be followed by /account")
	}
	address := endpoint.JoinPath(l.Bucket).String()

	if account := os.Getenv("AZURE_STORAGE_ACCOUNT"); o.AccountKey+o.SASToken == "" && (account == "" || account == l.Account) {
		o.AccountKey, o.SASToken = os.Getenv("AZURE_STORAGE_KEY"), os.Getenv("AZURE_STORAGE_SAS_TOKEN")
	}

	options := &container.ClientOptions{ClientOptions: azcore.ClientOptions{
		Transport: &http.Client{Transport: o.Transport},
		Retry:     policy.RetryOptions{RetryDelay: 200 * time.Millisecond, MaxRetryDelay: 5 * time.Second},
	}}
	b := &Bucket{}
	switch {
	case o.AccountKey != "":
		key, keyErr := container.NewSharedKeyCredential(l.Account, o.AccountKey)
		if keyErr != nil {
			return nil, ErrAccountKey
		}
		b.client, err = container.NewClientWithSharedKeyCredential(address, key, options)
	case o.SASToken != "":
		b.client, err = container.NewClientWithNoCredential(address+"?"+strings.TrimPrefix(o.SASToken, "?"), options)
	case endpoint.Scheme != "https":
		return nil, errors.New("an endpoint without TLS needs the key of the account, or a SAS token")
	default:
		var chain *azidentity.DefaultAzureCredential
		if chain, err = azidentity.NewDefaultAzureCredential(nil); err == nil {
			b.client, err = container.NewClient(address, identity{chain}, options)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("making a client of %s: %w", endpoint.Host, withoutSignature(err))
	}
	return b, nil
}

// identity marks the errors of the library's credentials.
type identity struct{ azcore.TokenCredential }

type identityError struct{ error }

func (e identityError) Unwrap() error { return e.error }

func (i identity) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	token, err := i.TokenCredential.GetToken(ctx, options)
	if err == nil {
		return token, nil
	}

	if failure, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok {
		response := failure.RawResponse
		if response == nil || objstore.NewError(response.StatusCode, err).Is(objstore.ErrUnavailable) {
			return token, err
		}
	}
	return token, identityError{err}
}

var signature = regexp.MustCompile(`sig=[^&"\s]+`)

// redactedError is an error whose text has no SAS token. The errors of HTTP clients quote the URL.
type redactedError struct{ error }

func (e redactedError) Error() string {
	return signature.ReplaceAllString(e.error.Error(), "sig=REDACTED")
}

func (e redactedError) Unwrap() error { return e.error }

func withoutSignature(err error) error { return redactedError{err} }

// explain gives the error of a request its kind.
func explain(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	if _, isOfIdentity := errors.AsType[identityError](err); isOfIdentity {
		return &objstore.Error{Kind: objstore.ErrDenied, Cause: err}
	}
	response, isResponse := errors.AsType[*azcore.ResponseError](err)
	if !isResponse {
		return objstore.NewError(0, withoutSignature(err))
	}

	// The library's text takes a dozen lines.
	status := response.StatusCode
	e := objstore.NewError(status, fmt.Errorf("the store responds with %d %s", status, cmp.Or(response.ErrorCode, http.StatusText(status))))
	switch {
	case bloberror.HasCode(err, bloberror.ContainerNotFound, bloberror.ContainerBeingDeleted):
		e.Kind = objstore.ErrNoBucket
	case bloberror.HasCode(err, bloberror.BlobAlreadyExists):
		e.Kind = objstore.ErrExist
	case status == http.StatusConflict && !bloberror.HasCode(err, bloberror.PendingCopyOperation): // such as an immutable blob
		e.Kind = nil
	}
	return e
}
