package remotewrite

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// OAuth2 configures the client credentials grant of OAuth 2.0. It is off if TokenURL is empty.
type OAuth2 struct {
	TokenURL, ClientID string
	// ClientSecretFile is read for each token request.
	ClientSecretFile string
	// Scopes are separated by commas or white space.
	Scopes string
	// Params are added to each token request.
	Params Pairs
}

// errToken is wrapped by the errors of token requests.
var errToken = errors.New("get an OAuth 2.0 token")

func (o *OAuth2) validate() error {
	secret := isSet("oauth2-client-secret-file", o.ClientSecretFile)
	if o.TokenURL == "" && o.ClientID == "" && !secret {
		return nil
	}
	errs := []error{validateURL("oauth2-token-url", o.TokenURL), o.Params.validate("oauth2-params")}
	if o.ClientID == "" {
		errs = append(errs, invalid("oauth2-client-id", "is empty"))
	}
	if !secret {
		errs = append(errs, invalid("oauth2-client-secret-file", "is empty"))
	}
	return errors.Join(errs...)
}

// newOAuth2Authorizer returns an authorizer that uses each token until it expires.
func (c *Config) newOAuth2Authorizer() (authorizer, error) {
	// The token endpoint may be public although the store has a private CA.
	system, _ := x509.SystemCertPool()
	roots, err := c.addCA(system)
	if err != nil {
		return nil, err
	}
	client := newClient(&tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots})
	var token *oauth2.Token
	return func(req *http.Request, _ []byte) (secret string, err error) {
		if !token.Valid() {
			defer client.CloseIdleConnections()
			if token, err = c.OAuth2.fetch(req.Context(), client); err != nil {
				return "", fmt.Errorf("%w: %w", errToken, err)
			}
		}
		token.SetAuthHeader(req)
		return token.AccessToken, nil
	}, nil
}

// fetch requests a token.
func (o *OAuth2) fetch(ctx context.Context, client *http.Client) (*oauth2.Token, error) {
	secret, err := readLine("oauth2-client-secret-file", o.ClientSecretFile)
	if err != nil {
		return nil, err
	}
	grant := clientcredentials.Config{
		TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: secret,
		Scopes: strings.Fields(strings.ReplaceAll(o.Scopes, ",", " ")), EndpointParams: url.Values{},
	}
	for name, value := range o.Params.Values {
		grant.EndpointParams.Set(name, value)
	}
	token, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		// Without the response's body, which may repeat the request.
		return nil, fmt.Errorf("status %d, error code %q", e.Response.StatusCode, oneLine(e.ErrorCode))
	}
	return token, withoutURL(err)
}
