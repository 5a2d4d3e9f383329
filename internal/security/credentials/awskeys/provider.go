package awskeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	ststypes "github.com/aws/aws-sdk-go-v2/service/sts/types"

	"barnabas/internal/base/sorting"
)

// renewalMargin is how long before their end temporary credentials are replaced.
const renewalMargin = 5 * time.Minute

// Config selects credentials. The zero value is the SDK's default chain.
type Config struct {
	// AccessKey, if set, replaces the chain.
	AccessKey, SecretKey, SessionToken string
	// Profile, if set, replaces the chain with that profile of the shared files.
	Profile string
	// Role is assumed with those credentials, if it has an ARN.
	Role Role
	// Region is the region of STS if AWS_REGION is not set. It defaults to the profile's.
	Region string
	// RoleRegion, if set, is the region of STS for Role, and for the chain if that has no region.
	RoleRegion string
}

// Role is an IAM role to assume.
type Role struct {
	ARN, ExternalID string
	// SessionName defaults to a generated name, and Duration to 15 minutes.
	SessionName string
	Duration    time.Duration
	// Tags are the tags of the session.
	Tags map[string]string
}

// LoadProvider returns the credentials that c selects, and caches them until shortly before they expire.
// The chain selects one source from the environment and the shared files. If that source fails, no
// other is tried. Pass its errors, and those of the provider, through Explain.
func LoadProvider(ctx context.Context, c Config) (aws.CredentialsProvider, error) {
	environment, err := config.NewEnvConfig()
	isDefaultChain := c.AccessKey == "" && c.Profile == "" && c.Role.ARN == ""
	if environment.Credentials.HasKeys() && isDefaultChain {
		// These keys need no other setting, so an invalid one, such as a missing profile, is no error.
		return credentials.StaticCredentialsProvider{Value: environment.Credentials}, nil
	}
	if err != nil {
		return nil, err
	}
	options := append(lookupOptions(), config.WithRegion(cmp.Or(os.Getenv("AWS_REGION"), c.Region)), config.WithDefaultRegion(c.RoleRegion),
		config.WithSharedConfigProfile(c.Profile), config.WithCredentialsCacheOptions(renewEarly))
	if c.AccessKey != "" {
		options = append(options, config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider(c.AccessKey, c.SecretKey, c.SessionToken)))
	}
	loaded, err := config.LoadDefaultConfig(ctx, options...)
	if err == nil && isMachineRole(loaded.Credentials) {
		if c.Profile != "" {
			return nil, fmt.Errorf("the profile %s has no credentials", c.Profile)
		}
		err = errors.Join(checkSharedFile(environment.SharedCredentialsFile, config.DefaultSharedCredentialsFilename()),
			checkSharedFile(environment.SharedConfigFile, config.DefaultSharedConfigFilename()))
	}
	if err != nil || c.Role.ARN == "" {
		return loaded.Credentials, err
	}
	loaded.Region = cmp.Or(c.RoleRegion, loaded.Region)
	return assumeRole(sts.NewFromConfig(loaded), c.Role), nil
}

func assumeRole(service *sts.Client, role Role) aws.CredentialsProvider {
	provider := stscreds.NewAssumeRoleProvider(service, role.ARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = role.SessionName
		if role.ExternalID != "" {
			o.ExternalID = new(role.ExternalID)
		}
		o.Duration = role.Duration
		for _, name := range sorting.Keys(role.Tags) {
			o.Tags = append(o.Tags, ststypes.Tag{Key: new(name), Value: new(role.Tags[name])})
		}
	})
	return aws.NewCredentialsCache(provider, renewEarly)
}

func renewEarly(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewalMargin }

// isMachineRole reports whether p is the role of the container or the instance, which end the chain.
func isMachineRole(p aws.CredentialsProvider) bool {
	return aws.IsCredentialsProvider(p, (*endpointcreds.Provider)(nil)) || aws.IsCredentialsProvider(p, (*ec2rolecreds.Provider)(nil))
}

// Explain returns the error to show for a failed lookup. It keeps only the text of the SDK's error, so
// that a 404 of the metadata service is never taken for a missing object, or its outage for a broker's.
func Explain(err error) error {
	cause := err.Error()
	if _, ok := errors.AsType[*processcreds.ProviderError](err); ok {
		cause = "the profile's credential_process failed or printed no valid credentials" // The SDK quotes the output.
	}
	return fmt.Errorf("no AWS credentials could be obtained: %.1000s", cause)
}
