"""Modules of tools/generate_protocol.py: `notation` parses the schemas, and the others generate C++."""
