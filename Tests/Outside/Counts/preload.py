"""Builds the C files of this folder for LD_PRELOAD."""

from pathlib import Path

from programs import output


def library(name):
    """Compiles NAME.c into the working directory, and returns the library's path."""
    built, source = Path(f"{name}.so").absolute(), Path(__file__).with_name(f"{name}.c")
    output("cc", "-O2", "-Wall", "-Werror", "-fno-omit-frame-pointer", "-shared", "-fPIC", "-o", built, source)
    return built
