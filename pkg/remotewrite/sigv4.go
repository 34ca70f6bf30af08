package remotewrite

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/smithy-go/logging"
)

// SigV4 configures AWS Signature Version 4. It is off if Region is empty.
type SigV4 struct {
	Region string
	// AccessKey and SecretKeyFile are static credentials. Without them, the AWS SDK's default
	// chain is used, which includes the pod's IAM role.
	AccessKey, SecretKeyFile string
}

const (
	// sigV4Service is the signing name of Amazon Managed Service for Prometheus.
	sigV4Service = "aps"
	// credentialsMargin is how long before their expiry credentials are renewed. It exceeds
	// requestTimeout.
	credentialsMargin = time.Minute
)

// errAWS is wrapped by the errors of getting AWS credentials.
var errAWS = errors.New("get AWS credentials")

var regionPattern = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)

func (s *SigV4) validate() error {
	switch {
	case (s.AccessKey != "") != isSet("sigv4-secret-key-file", s.SecretKeyFile):
		return invalid("sigv4-access-key", "and %w", invalid("sigv4-secret-key-file", "must be set together"))
	case (s.Region != "" || s.AccessKey != "") && !regionPattern.MatchString(s.Region):
		return invalid("sigv4-region", "is not an AWS region, such as eu-west-1")
	}
	return nil
}

// credentials returns a provider of the static credentials, or else the default chain.
func (s *SigV4) credentials(ctx context.Context) (aws.CredentialsProvider, error) {
	if s.AccessKey != "" {
		key, err := readLine("sigv4-secret-key-file", s.SecretKeyFile)
		return credentials.NewStaticCredentialsProvider(s.AccessKey, key, ""), err
	}
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.Region), config.WithLogger(logging.Nop{}),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = credentialsMargin }))
	return cfg.Credentials, err
}

func (s *SigV4) newAuthorizer(ctx context.Context) (authorizer, error) {
	provider, err := s.credentials(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAWS, err)
	}
	v4 := signer.NewSigner()
	return func(req *http.Request, body []byte) (string, error) {
		keys, err := provider.Retrieve(req.Context())
		if err != nil {
			return "", fmt.Errorf("%w: %w", errAWS, err)
		}
		hash := sha256.Sum256(body)
		return keys.SessionToken, v4.SignHTTP(req.Context(), keys, req, hex.EncodeToString(hash[:]), sigV4Service, s.Region, time.Now())
	}, nil
}
