// Package mskiam lets a client log in to Amazon MSK with IAM. It is a package of its own because it
// links AWS's SDK.
//
//	producer, err := client.NewProducer(client.Properties{
//		"bootstrap.servers": brokers,
//		"security.protocol": "SASL_SSL",
//		"sasl.mechanism":    "AWS_MSK_IAM",
//	}, mskiam.Login())
package mskiam

import (
	"barnabas/client"
	"barnabas/internal/clientopt"
	"barnabas/internal/security/credentials/mskiam"
)

// Login makes a client accept the properties of AWS's library aws-msk-iam-auth: the mechanism
// AWS_MSK_IAM, and OAUTHBEARER with IAMOAuthBearerLoginCallbackHandler. It has no effect on a client
// with other properties. For a Streams application, pass it to streams.Login.
func Login() client.Option {
	return client.Option(func(s *clientopt.Settings) { s.NewIAM = mskiam.New })
}
