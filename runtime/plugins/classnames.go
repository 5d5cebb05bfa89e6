package plugins

import (
	"slices"
	"strings"
	"sync"

	"github.com/penstockio/penstock/internal/kafkaconnect"
)

// findJavaClass returns the Java class that a user means. Like Kafka Connect it takes the class without its package,
// and without "Connector" at its end. It returns nil if no such class is known.
func findJavaClass(name string) *kafkaconnect.JavaClass { return javaClassesByName()[name] }

// javaClassesByName returns the Java classes by every name that [isClassName] accepts. Of two classes with the same short
// name, the first counts.
var javaClassesByName = sync.OnceValue(func() map[string]*kafkaconnect.JavaClass {
	byName := map[string]*kafkaconnect.JavaClass{}
	for i, java := range slices.Backward(kafkaconnect.JavaClasses) {
		simple := java.Class[strings.LastIndex(java.Class, ".")+1:]
		for _, name := range []string{java.Class, simple, strings.TrimSuffix(simple, "Connector")} {
			byName[name] = &kafkaconnect.JavaClasses[i]
		}
	}
	return byName
})

// isClassName reports whether a name as users write it stands for a class.
func isClassName(name, class string) bool {
	return name == class || isSimpleName(name, class) || isSimpleName(name, strings.TrimSuffix(class, "Connector"))
}

// isSimpleName reports whether a name is that of a class without its package.
func isSimpleName(name, class string) bool {
	pkg, hasName := strings.CutSuffix(class, name)
	return hasName && (pkg == "" || strings.HasSuffix(pkg, ".")) && !strings.Contains(name, ".")
}

// ownName returns the name of our connector for a Java class, and other names unchanged.
func ownName(class string) string {
	if java := findJavaClass(class); java != nil {
		return java.Connector
	}
	return class
}

// TaskClass returns what is stored as task.class with the configuration of a task.
func TaskClass(connectorClass string) string {
	if java := findJavaClass(connectorClass); java != nil {
		return java.TaskClass
	}
	for _, java := range kafkaconnect.JavaClasses {
		if java.Connector == connectorClass {
			return java.TaskClass
		}
	}
	return connectorClass
}
