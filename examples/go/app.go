package lambdainvoke

// This file loads a SAM, CloudFormation or CDK project, and finds its resources by their names.

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Handlers maps the logical ID of a function to its handler, which is anything that lambda.Start accepts, or an Init.
type Handlers map[string]any

// An App has the resources that Load has created. Wherever it takes a logical ID, it also takes the physical name, or CDK's logical ID
// without its hash, unless that is ambiguous.
type App struct {
	Outputs  map[string]string
	Skipped  []Skipped
	Warnings []string // problems of the template, and what would fail on AWS; it grows while functions run

	engine    *Engine
	resources map[string]Resource
	functions map[string]*Function
	queues    map[string]*Queue
	aliases   map[string]map[string]string // logical IDs by other names, for each kind of resource
	apis      []described
}

// LoadConfig has the settings of LoadWithConfig. Its zero value is valid.
type LoadConfig struct {
	Parameters map[string]string // values for the template's parameters
	// NoAuthorizers serves all routes without authorizers, API keys and IAM authorization, as lambdainvoked --no-authorizers does.
	NoAuthorizers bool
	Permissions   Permissions // default: PermissionsWarn
}

// A Resource is a resource of a template. Tables and buckets have a name and an ARN, but exist only after UseEmulator.
type Resource struct {
	LogicalID string
	Type      string // function, layer, queue, topic, bus, stream, table, bucket, api, parameter or secret
	Name      string
	ARN       string
	URL       string // of a queue, of an API with its stage, or of a function URL; Engine.Client reaches it
}

// Skipped describes a resource that is not supported.
type Skipped struct {
	LogicalID, Type, Reason string
}

// described is a resource as li_project_describe has it.
type described struct {
	Resource
	Routes []string
	Input  struct{ Kind string }
}

// description is the result of li_project_describe.
type description struct {
	Resources []described
	Aliases   map[string]map[string]string
	Outputs   map[string]string
	Skipped   []Skipped
	Problems  []struct {
		File, Text string
		Line       int
		IsError    bool
	}
}

// Load creates the resources of a project. The path is a template, a folder that has one, or cdk.out. A function needs a handler only if
// the test causes it to be invoked.
func (e *Engine) Load(path string, handlers Handlers) *App {
	e.t.Helper()
	return e.LoadWithConfig(path, handlers, LoadConfig{})
}

// LoadWithParameters is Load with values for the template's parameters.
func (e *Engine) LoadWithParameters(path string, handlers Handlers, parameters map[string]string) *App {
	e.t.Helper()
	return e.LoadWithConfig(path, handlers, LoadConfig{Parameters: parameters})
}

// LoadWithConfig is Load with settings.
func (e *Engine) LoadWithConfig(path string, handlers Handlers, config LoadConfig) *App {
	e.t.Helper()
	return e.LoadAll([]string{path}, handlers, config)
}

// LoadAll loads several stacks as one project. They may refer to each other in any order, and their permissions are checked together.
func (e *Engine) LoadAll(paths []string, handlers Handlers, config LoadConfig) *App {
	e.t.Helper()
	e.configure(func() error {
		if len(paths) == 0 {
			return errors.New("LoadAll needs at least one path")
		}
		return e.adoptIdentity(paths[0])
	})
	app := &App{engine: e, resources: map[string]Resource{}, functions: map[string]*Function{}, queues: map[string]*Queue{}}
	e.do(func() error {
		if err := config.Permissions.check(); err != nil {
			return err
		}
		resources, err := app.read(paths, config)
		if err != nil {
			return fmt.Errorf("cannot load %s:\n%w", strings.Join(paths, ", "), err)
		}
		for _, resource := range resources {
			if err := app.add(resource.Resource); err != nil {
				return err
			}
		}
		for _, f := range app.functions {
			f.isChecked = config.Permissions != PermissionsOff
		}
		e.findings.addApp(app)
		if err := e.collectFindings(""); err != nil {
			return err
		}
		app.apis = listAPIs(resources)
		for _, id := range sortedKeys(handlers) {
			f, err := find(app, app.functions, "function", id)
			if err == nil {
				err = f.setHandler(handlers[id])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return app
}

// sourceCalls is for the library's advice about a source that the template does not have.
var sourceCalls = map[string]string{
	"Queue":  `engine.Queue("NAME").ARN`,
	"Stream": "that of the stream NAME, after Kinesis's CreateStream with engine.Client()",
	"Table":  "the StreamArn from a PUT of http://localhost/_lambdainvoke/tables/NAME with engine.Client()",
}

// apply returns the description of the project, even after an error.
func (e *Engine) apply(paths []string, config LoadConfig) ([]byte, error) {
	var parameters []string
	for _, name := range sortedKeys(config.Parameters) {
		parameters = append(parameters, name+"="+config.Parameters[name])
	}
	settings := map[string]any{"Path": paths[0], "MorePaths": paths[1:], "Parameters": parameters, "NoAuthorizers": config.NoAuthorizers, "Permissions": config.Permissions}
	settings["Calls"] = sourceCalls
	if e.emulator != nil {
		settings["Emulator"] = "server"
	}
	if text, err := e.converse("Read", settings); err != nil {
		return text, err
	}
	e.hasLoaded = true
	return e.converse("Apply", map[string]any{})
}

func (a *App) read(paths []string, config LoadConfig) ([]described, error) {
	var project description
	var problems []error
	text, err := a.engine.apply(paths, config)
	if decoding := json.Unmarshal(text, &project); err == nil {
		err = decoding
	}
	for _, p := range project.Problems {
		if p.File != "" && p.Line > 0 {
			p.Text = fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Text)
		}
		if p.IsError {
			problems = append(problems, errors.New(p.Text))
		} else {
			a.Warnings = append(a.Warnings, p.Text)
		}
	}
	a.Outputs, a.Skipped, a.aliases = project.Outputs, project.Skipped, project.Aliases
	if len(problems) > 0 {
		err = errors.Join(problems...)
	}
	return project.Resources, err
}

func (a *App) add(r Resource) error {
	if strings.HasPrefix(r.URL, "/") {
		r.URL = "http://localhost" + strings.TrimSuffix(r.URL, "/")
	}
	a.resources[r.LogicalID] = r
	switch r.Type {
	case "queue":
		a.queues[r.LogicalID] = &Queue{Name: r.Name, ARN: r.ARN, URL: r.URL, engine: a.engine}
	case "function":
		a.functions[r.LogicalID] = &Function{Name: r.Name, ARN: r.ARN, engine: a.engine, label: r.LogicalID}
		if err := a.functions[r.LogicalID].listen(); err != nil {
			return fmt.Errorf("cannot take the invocations of %s: %w", r.LogicalID, err)
		}
	}
	return nil
}

// Function returns the function with this logical ID.
func (a *App) Function(id string) *Function {
	a.engine.t.Helper()
	return mustFind(a, a.functions, "function", id)
}

// Queue returns the queue with this logical ID.
func (a *App) Queue(id string) *Queue {
	a.engine.t.Helper()
	return mustFind(a, a.queues, "queue", id)
}

// Resource returns the resource with this logical ID. The APIs that SAM creates are ServerlessRestApi and ServerlessHttpApi.
func (a *App) Resource(id string) Resource {
	a.engine.t.Helper()
	return mustFind(a, a.resources, "resource", id)
}

func find[T any](a *App, all map[string]T, kind, id string) (T, error) {
	found, ok := all[orDefault(a.aliases[kind][id], id)]
	if !ok {
		return found, fmt.Errorf("the template has no %s %q; it has: %s", kind, id, orDefault(strings.Join(sortedKeys(all), ", "), "none"))
	}
	return found, nil
}

func mustFind[T any](a *App, all map[string]T, kind, id string) T {
	a.engine.t.Helper()
	found, err := find(a, all, kind, id)
	if err != nil {
		a.engine.t.Fatalf("lambdainvoke: %v", err)
	}
	return found
}
