package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/capstan-dev/capstan/cluster"
	"github.com/capstan-dev/capstan/cluster/kubernetes"
	"github.com/capstan-dev/capstan/internal/output"
	"github.com/capstan-dev/capstan/targets/own"
)

func (a *app) initCommand() *cobra.Command {
	var w own.Where
	var engine engineFlags
	cmd := &cobra.Command{
		Use:   "init [FILE]",
		Short: "Write a file that describes your own system",
		Long: `Writes a file with comments that describes a system of your own: where its nodes
run, and which requests read and write. Change the requests, and then run the file
with "capstan run FILE". The default FILE is system.yaml.`,
		Example: `  capstan init --compose compose.yaml
  capstan init --pods app=db
  capstan init kv.yaml --image example/kv:1.2
  capstan init kv.yaml --endpoint http://db1:8080 --endpoint http://db2:8080`,
		Args: maxArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(slices.DeleteFunc([]string{"image", "build", "compose", "endpoint", "pods"}, func(flag string) bool { return !cmd.Flags().Changed(flag) })) > 1 {
				return usage("want only one of --image, --build, --compose and --endpoint, or --pods")
			}
			if w.Pods == "" && engine != (engineFlags{}) {
				return usage("--context and --namespace need --pods")
			}
			if w.Pods != "" {
				err := kubernetes.CheckSelector(w.Pods)
				if err != nil {
					return withCode(exitUsage, err)
				}
				w.Ports, err = a.findPodPorts(engine.Kubernetes, w.Pods)
				if err != nil {
					return withCode(exitEnvironment, withHint(err))
				}
			}
			file := "system.yaml"
			if len(args) > 0 {
				file = args[0]
			}
			return a.init(file, w, engine.Kubernetes)
		},
	}
	fl := cmd.Flags()
	fl.StringVar(&w.Image, "image", "", "`IMAGE` of the nodes")
	fl.StringVar(&w.Build, "build", "", "folder `DIR` with the Dockerfile of the nodes")
	fl.StringVar(&w.Compose, "compose", "", "Compose `FILE` with the nodes")
	fl.StringArrayVar(&w.Endpoints, "endpoint", nil, "`URL` of a node that is already running; repeatable")
	fl.StringVar(&w.Pods, "pods", "", "`SELECTOR` for the labels of pods on Kubernetes, like app=db")
	engine.registerPlace(cmd)
	return cmd
}

func (a *app) init(file string, w own.Where, k cluster.Kubernetes) error {
	if w.Build == "" && w.Compose == "" && len(w.Endpoints) == 0 && w.Image == "" && w.Pods == "" {
		w = findSystem()
	}
	text, err := own.Draft(file, w)
	if err != nil {
		return withCode(exitData, err)
	}
	f, err := output.New(file)
	if errors.Is(err, os.ErrExist) {
		return withCode(exitData, fmt.Errorf("%s exists already; remove it, or name another file", file))
	}
	if err != nil {
		return withCode(exitData, err)
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return withCode(exitData, err)
	}
	command := "capstan run " + file
	if k.Context != "" {
		command += " --context " + k.Context
	}
	if k.Namespace != "" {
		command += " --namespace " + k.Namespace
	}
	fmt.Fprintf(a.out, "%s is written. Change what does not fit your system, then run it:\n  %s\n", file, command)
	return nil
}

// findSystem looks for a Compose file or a Dockerfile in the working directory.
func findSystem() own.Where {
	for _, name := range []string{"compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"} {
		if _, err := os.Stat(name); err == nil {
			return own.Where{Compose: name}
		}
	}
	if _, err := os.Stat("Dockerfile"); err == nil {
		return own.Where{Build: "."}
	}
	return own.Where{Image: "debian:bookworm-slim"}
}
