package kafka

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/capstan-dev/capstan/cluster/docker"
	"github.com/capstan-dev/capstan/internal/settings"
	"github.com/capstan-dev/capstan/targets"
	"github.com/capstan-dev/capstan/targets/deploy"
)

const defaultReplicas = "default.replication.factor"

// scheme describes server.properties.
func scheme(spec targets.Spec) settings.Scheme {
	ofTopic := func(level, setting string, values ...string) settings.Level {
		l := settings.Direct(level, setting, values...)
		l.InSession = true
		return l
	}
	return settings.Scheme{
		File: "server.properties", Format: settings.Properties, Sizes: "log.cleaner.dedupe.buffer.size", Memory: cmp.Or(spec.Memory, memory),
		InImage: []string{"/mnt/shared/config/server.properties", "/opt/kafka/config/server.properties", "/etc/kafka/server.properties"},
		// The times are shorter than Kafka's defaults, so that failovers, rebalances and the end of abandoned transactions fit into a run.
		Tuning: settings.Pairs(
			"auto.create.topics.enable=false", "auto.leader.rebalance.enable=false", "log.cleaner.dedupe.buffer.size=2097152",
			"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
			"broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=4000",
			"replica.lag.time.max.ms=4000", "replica.socket.timeout.ms=4000", "replica.fetch.backoff.ms=200",
			"transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
			"group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500",
			"group.consumer.min.session.timeout.ms=3000", "group.consumer.session.timeout.ms=3000", "group.initial.rebalance.delay.ms=0",
		),
		Owned: []settings.Owned{
			{Why: settings.Addresses, Names: "node.id broker.id* broker.rack *listeners *listener.name* listener.* controller.quorum.voters " +
				"controller.quorum.bootstrap.servers"},
			{Why: settings.Folders, Names: "log.dir log.dirs metadata.log.dir"},
			{Why: settings.Security, Names: "ssl.* sasl.* security.* authorizer.* super.users allow.everyone.* principal.* delegation.*"},
			{Why: settings.Machine, Names: "*metric*.reporters confluent.* remote.log.*"},
			{Why: settings.Layout, Names: "process.roles zookeeper.* inter.broker.protocol.version log.message.format.version " +
				"auto.create.topics.enable num.partitions"},
		},
		Adapt: func(s settings.Setting) (instead, why string) {
			n, _ := strconv.Atoi(s.Value)
			if strings.HasSuffix(s.Name, "replication.factor") && n > 3 {
				return "3", "capstan's partitions have at most three replicas"
			}
			return "", ""
		},
		Levels: []settings.Level{
			ofTopic(levelReplicas, defaultReplicas, "3", "2", "1"), ofTopic(levelInSync, levelInSync, "2", "1", "3"),
			ofTopic(levelUnclean, levelUnclean, "false", "true"),
		},
	}
}

// configuration says where the settings go, and how they are read back.
func (s *system) configuration(spec targets.Spec) *deploy.Settings {
	write := func(n docker.NodeSpec, l settings.List) {
		file := &n.Server.Files[len(n.Server.Files)-1]
		file.Content = append(file.Content, l.Lines("=")...)
	}
	return &deploy.Settings{Scheme: scheme(spec), Write: write, Read: s.readSettings}
}

// readSettings leaves out what has no value. That is how a broker lists a name that it does not know.
func (s *system) readSettings(ctx context.Context, node string, _ settings.List) (settings.Values, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*deploy.AskTimeout)
	defer cancel()
	c := s.newConn(node, readyTopic)
	defer c.Close()
	broker := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strings.TrimPrefix(node, "n")}
	req := &kmsg.DescribeConfigsRequest{Version: 4, IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{broker}}
	r, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, node, req)
	if err != nil {
		return nil, err
	}
	values := settings.Values{}
	for _, resource := range r.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, err
		}
		for _, config := range resource.Configs {
			if config.Value != nil {
				values[config.Name] = settings.Value{Now: *config.Value, Default: defaultOf(config)}
			}
		}
	}
	return values, nil
}

func defaultOf(config kmsg.DescribeConfigsResponseResourceConfig) *string {
	for _, other := range config.ConfigSynonyms {
		if other.Source == kmsg.ConfigSourceDefaultConfig && other.Name == config.Name {
			return other.Value
		}
	}
	return nil
}
