package dynamodb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"

	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

// region is the default region if neither the endpoint nor the environment names
// one. Only DynamoDB itself uses the region.
const region = "us-east-1"

// form shows how an endpoint looks.
const form = "https://dynamodb.eu-central-1.amazonaws.com or http://127.0.0.1:8000"

// join returns a system that somebody else runs. Each run has a
// table of its own.
func join(ctx context.Context, spec targets.Spec) (targets.System, error) {
	if len(spec.Endpoints) != 1 {
		return nil, errors.New("want one endpoint: " + form)
	}
	address, addr, err := readEndpoint(spec.Endpoints[0])
	if err != nil {
		return nil, err
	}
	settings, err := readSettings(ctx, address)
	if err != nil {
		return nil, err
	}
	s := newSystem(spec, address, settings)
	s.Deployment, err = deploy.Join(spec, []deploy.Endpoint{{Addr: addr}}, deploy.RunData{
		Form: form, Place: "table " + s.table, ByHand: "aws dynamodb delete-table --table-name " + s.table,
		Ask: s.checkExternal,
		Make: func(ctx context.Context, node string) error {
			return classifyError(s.withClient(ctx, node, s.makeTable))
		},
		Check: s.checkReady, Remove: s.dropTable,
	})
	if err != nil {
		return nil, err
	}
	s.SetVersion("region", settings.Region)
	return s, nil
}

// checkExternal returns an error unless the system answers. It does not need
// the table of the run, which does not exist yet.
func (s *service) checkExternal(ctx context.Context, node string) (writes bool, err error) {
	err = s.withClient(ctx, node, func(ctx context.Context, c *client) error {
		_, err := c.DescribeTable(ctx, &dynamodb.DescribeTableInput{TableName: aws.String(s.table)})
		if missing := (*types.ResourceNotFoundException)(nil); errors.As(err, &missing) {
			return nil
		}
		return err
	})
	return true, err
}

// credentialsTimeout is the time limit for the search for credentials.
const credentialsTimeout = 10 * time.Second

// readSettings finds credentials and region as the SDK does. If there are no
// credentials, readSettings returns dummy credentials, except for AWS. DynamoDB
// Local and ScyllaDB do not check credentials by default. The identity of the
// machine is only used for AWS.
func readSettings(ctx context.Context, address string) (aws.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	machine := imds.ClientDisabled
	if isAmazon(address) {
		machine = imds.ClientDefaultEnableState
	}
	settings, err := config.LoadDefaultConfig(ctx, config.WithEC2IMDSClientEnableState(machine))
	if err != nil {
		return aws.Config{}, fmt.Errorf("read AWS settings: %w", err)
	}
	settings.Region = cmp.Or(amazonRegion(address), settings.Region, region)
	_, err = settings.Credentials.Retrieve(ctx)
	switch {
	case err == nil:
	case isAmazon(address):
		return aws.Config{}, fmt.Errorf("find AWS credentials: %w", err)
	default:
		settings.Credentials = dummyCredentials().Credentials
	}
	return settings, nil
}

// isAmazon returns true if an endpoint belongs to AWS.
func isAmazon(address string) bool { return amazonRegion(address) != "" }

var regionName = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)

// amazonRegion returns the region of an endpoint of AWS. For any other endpoint,
// the result is empty. The SDK knows the domains of each region.
func amazonRegion(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	name := region
	for part := range strings.SplitSeq(u.Hostname(), ".") {
		if regionName.MatchString(part) {
			name = part
		}
	}
	for _, dualStack := range []bool{false, true} {
		e, err := dynamodb.NewDefaultEndpointResolverV2().ResolveEndpoint(context.Background(),
			dynamodb.EndpointParameters{Region: &name, UseDualStack: &dualStack, UseFIPS: aws.Bool(false)})
		if err != nil {
			continue // this region has no such endpoint
		}
		if _, domain, ok := strings.Cut(e.URI.Hostname(), name); ok && strings.HasSuffix(u.Hostname(), domain) {
			return name
		}
	}
	return ""
}

// readEndpoint returns the endpoint's URL and its host and port.
func readEndpoint(endpoint string) (address, addr string, err error) {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil:
		return "", "", fmt.Errorf("read endpoint: %w", err)
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return "", "", fmt.Errorf("endpoint %q is not an http or https URL", endpoint)
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return u.String(), net.JoinHostPort(u.Hostname(), port), nil
}

// dummyCredentials returns credentials for systems that require a signature but
// do not check it.
func dummyCredentials() aws.Config {
	return aws.Config{Region: region, Credentials: aws.CredentialsProviderFunc(
		func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "capstan", SecretAccessKey: "capstan"}, nil
		})}
}
