package mskiam

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"barnabas/internal/base/retry"
	"barnabas/internal/security/credentials/awskeys"
	"barnabas/internal/security/credentials/login"
)

const (
	// firstBackoff bounds the pause before the first retry. The bound doubles with each retry.
	firstBackoff = 500 * time.Millisecond
	// roleDuration is the default of STS, which every role allows.
	roleDuration = time.Hour
)

// credentialChain returns the credentials of the first source that has some. It is safe for concurrent use.
type credentialChain struct {
	config  login.IAM
	sources []*source
	log     *slog.Logger
}

func newCredentialChain(c login.IAM, log *slog.Logger) *credentialChain {
	chain := &credentialChain{config: c, log: log}
	add := func(name string, config awskeys.Config) {
		config.RoleRegion = c.STSRegion
		chain.sources = append(chain.sources, &source{name: name, config: config})
	}
	if c.Profile != "" {
		add("awsProfileName", awskeys.Config{Profile: c.Profile})
	}
	if c.RoleARN != "" {
		role := awskeys.Role{ARN: c.RoleARN, ExternalID: c.RoleExternalID, SessionName: c.RoleSessionName, Duration: roleDuration}
		add("awsRoleArn", awskeys.Config{Role: role, AccessKey: c.RoleAccessKey, SecretKey: c.RoleSecretKey, SessionToken: c.RoleSessionToken})
	}
	if c.UseDefaultChain {
		add("the default chain", awskeys.Config{})
	}
	return chain
}

// retrieve tries the sources until one has credentials, the retries are used up or ctx is done.
func (c *credentialChain) retrieve(ctx context.Context) (aws.Credentials, error) {
	for retries := 0; ; retries++ {
		keys, err := c.trySources(ctx)
		if err == nil {
			c.logIdentity(ctx, keys)
			return keys, nil
		}
		backoff := retry.Delay(retries+1, firstBackoff, c.config.MaxBackoff)
		if retries == c.config.MaxRetries || !retry.Sleep(ctx, rand.N(backoff+1)) {
			return aws.Credentials{}, err
		}
	}
}

func (c *credentialChain) trySources(ctx context.Context) (aws.Credentials, error) {
	var failures error
	for _, s := range c.sources {
		keys, err := s.retrieve(ctx)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", s.name, awskeys.Explain(err)))
			continue
		}
		if failures != nil {
			c.log.Warn("the IAM login uses other credentials than its first choice", "source", s.name, "err", failures)
		}
		return keys, nil
	}
	return aws.Credentials{}, failures
}

// logIdentity serves awsDebugCreds. As in AWS's library, it costs a request only if its line is logged.
func (c *credentialChain) logIdentity(ctx context.Context, keys aws.Credentials) {
	if !c.config.LogIdentity || !c.log.Enabled(ctx, slog.LevelDebug) {
		return
	}
	arn, err := awskeys.Identity(ctx, keys, c.config.STSRegion)
	if err != nil {
		c.log.Warn("cannot find the identity of the IAM login", "err", err)
		return
	}
	c.log.Debug("the identity of the IAM login", "arn", arn)
}

// source is one way to obtain credentials.
type source struct {
	name   string
	config awskeys.Config
	// loaded is nil before the first login and after a failure.
	loaded atomic.Pointer[loadedProvider]
}

type loadedProvider struct {
	aws.CredentialsProvider
	files awskeys.SharedFileVersions
}

// retrieve loads the provider again when a shared file has changed, because programs that rotate keys
// write them there without a time of expiry.
func (s *source) retrieve(ctx context.Context) (aws.Credentials, error) {
	files := awskeys.StatSharedFiles() // before they are read, so that no change is missed
	loaded := s.loaded.Load()
	if loaded == nil || loaded.files != files {
		provider, err := awskeys.LoadProvider(ctx, s.config)
		if err != nil {
			return aws.Credentials{}, err
		}
		loaded = &loadedProvider{CredentialsProvider: provider, files: files}
		s.loaded.Store(loaded)
	}
	keys, err := loaded.Retrieve(ctx)
	if err != nil {
		s.loaded.Store(nil)
	}
	return keys, err
}
