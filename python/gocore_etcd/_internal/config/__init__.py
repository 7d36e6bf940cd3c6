"""Configuration sources, the manager, and the conversion between documents and a program's settings.

The Rust core merges the layers into one document. This package loads that into the type that the program has chosen: a
dict, a dataclass or a pydantic model. It also decides what a write stores.

One idea explains most of it: **a class computes some of its fields, and these must not be stored. To find them, we
leave a value out, build the object again, and compare** (``convert/derived.py``). If ``url`` is computed from
``port``, a stored ``url`` would stay as it is when somebody changes ``port``.

``convert/`` imports nothing else of this package, and ``defaults/`` only ``convert/``.

- Running the manager: ``manager.py`` creates it, and ``calls.py`` reads and writes. Start with ``calls.py``.
- Inspecting the class, once: ``defaults/``, with ``declared.py`` and ``independence.py`` in ``convert/``.
- From a document to settings: ``loader.py``, with ``typed.py`` and ``pydantic_model.py`` in ``convert/``.
- From settings to a document: ``serialize.py`` and ``contents.py`` in ``convert/``. ``write.py`` decides which values
  are stored.
- If a value would be lost: ``defaults_checks.py`` and ``checks.py`` refuse, and ``warner.py`` warns.

The terms:

- A *section* is a dataclass or a model inside the settings.
- The *inputs* are the values that a class is given. It *supplies* the others: as defaults, or *derived* from inputs.
- *Env values* are what a class of pydantic-settings reads from its *own sources*, such as the environment or ``.env``.
  They are never stored.
- An *unwritten* or *excluded* field is in no document. It has ``exclude=True`` (``Field.is_excluded``), or it holds an
  *object* that no document can hold, such as a connection. ``excluded_values`` returns both kinds, so
  ``not field.is_excluded`` selects the objects.
"""
