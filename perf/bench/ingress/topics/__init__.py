"""The scenarios. Importing a module registers those of its topic."""
