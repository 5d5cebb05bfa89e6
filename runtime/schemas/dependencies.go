package schemas

import "slices"

// Dependencies returns the schemas that a schema uses. Each comes after those that it uses itself. find returns the
// schema to which a reference leads.
func Dependencies(s Schema, find func(Reference) (Schema, error)) ([]Dependency, error) {
	if len(s.References) == 0 {
		return nil, nil
	}
	c := &dependencyCollector{find: find, added: map[string]string{}}
	err := c.add(s)
	return c.dependencies, err
}

type dependencyCollector struct {
	find         func(Reference) (Schema, error)
	open         []Reference       // the references that are being followed
	added        map[string]string // the text for each name
	dependencies []Dependency
	size         int // of their texts
}

func (c *dependencyCollector) add(s Schema) error {
	for _, reference := range s.References {
		if slices.Contains(c.open, reference) {
			return Errorf(InvalidSchema, "The schema refers to itself through version %d of subject %s",
				reference.Version, reference.Subject)
		}

		used, err := c.find(reference)
		if err != nil {
			return err
		}
		if earlier, isAdded := c.added[reference.Name]; isAdded {
			if earlier != used.Text {
				return Errorf(InvalidSchema, "The name %s refers to two different schemas", reference.Name)
			}
			continue
		}

		c.open = append(c.open, reference)
		if err := c.add(used); err != nil {
			return err
		}
		c.open = c.open[:len(c.open)-1]

		c.size += len(used.Text)
		if len(c.dependencies) >= maxDependencies || c.size > maxDependenciesSize {
			return Errorf(InvalidSchema, "The schema uses too many others: at most %d with %d MB together are possible",
				maxDependencies, maxDependenciesSize>>20)
		}
		c.added[reference.Name] = used.Text
		c.dependencies = append(c.dependencies, Dependency{Name: reference.Name, Text: used.Text})
	}
	return nil
}
