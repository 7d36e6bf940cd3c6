"""Starts the servers in which people run Python, on the loopback interface.

``tests/tests/python/hosts.rs`` installs them, and sets the variables that say where they are.
"""

import contextlib
import http.client
import os
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

import pytest

import gocore_etcd
from support.helpers import reserved_port, without_version_warning

GRACEFUL_UWSGI = "--hook-master-start=unix_signal:15 gracefully_kill_them_all"

APACHE_CONFIG = """
ServerName localhost
Listen 127.0.0.1:{port}
PidFile apache.pid
ErrorLog output
User nobody
Group nogroup
LoadModule mpm_event_module {mpm}
LoadModule wsgi_module {wsgi}
WSGISocketPrefix {folder}/wsgi
WSGIDaemonProcess shop processes=2 home={folder} python-path={folder}
WSGIScriptAlias / {folder}/app.py process-group=shop application-group=%{{GLOBAL}}
"""


def _debian_roots():
    return [Path(root) for root in os.environ["GOCORE_ETCD_DEBIAN_HOSTS"].split(os.pathsep)]


def _debian_file(pattern):
    """Find a file in the unpacked packages, or else in the installed ones."""
    return next(path for root in [*_debian_roots(), Path("/")] for path in root.glob(pattern))


class Host:
    """One server, and the folder of its application."""

    def __init__(self, folder, port, endpoint):
        self.folder, self.port, self._endpoint = folder, port, endpoint
        self._venv = Path(os.environ["GOCORE_ETCD_PYPI_HOSTS"])
        self.process = None
        # Debian's hosts have a Python of their own, and Apache runs it as another user.
        shutil.copytree(Path(gocore_etcd.__file__).parent, folder / "gocore_etcd")
        folder.chmod(0o755)
        (folder / "output").touch()

    def write(self, name, source):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(source.replace("127.0.0.1:2379", self._endpoint))

    def output(self):
        return without_version_warning((self.folder / "output").read_text())

    def get(self, path):
        """Return the text of a page, or None if the connection fails."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            try:
                connection.request("GET", path)
                return connection.getresponse().read().decode()
            except ConnectionError:
                return None

    def run_python(self, *arguments):
        """Run Python to its end, and return what it has printed."""
        return subprocess.check_output([sys.executable, *arguments], cwd=self.folder, env=self._variables(), text=True)

    def start_python(self, *arguments):
        self._start([sys.executable, *arguments])

    def start_uvicorn(self, application):
        self.start_python("-m", "uvicorn", "--workers=2", "--host=127.0.0.1", f"--port={self.port}", application)

    def start_uwsgi(self, *options):
        self._start([self._venv / "bin/uwsgi", "--home", self._venv, *self._uwsgi_options(), *options])

    def start_debian_uwsgi(self, *options):
        plugin = _debian_file("usr/lib/uwsgi/plugins/python3?*_plugin.so")
        self._start_debian([_debian_file("usr/bin/uwsgi-core"), "--plugin", plugin, *self._uwsgi_options(), *options])

    def start_apache(self):
        mpm, wsgi = (_debian_file(f"usr/lib/apache2/modules/mod_{name}.so") for name in ["mpm_event", "wsgi"])
        self.write("apache.conf", APACHE_CONFIG.format(port=self.port, folder=self.folder, mpm=mpm, wsgi=wsgi))
        self._start_debian([_debian_file("usr/sbin/apache2"), "-d", self.folder, "-f", "apache.conf", "-DFOREGROUND"])

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def _uwsgi_options(self):
        return ["--master", "--processes=2", "--need-app", f"--http-socket=127.0.0.1:{self.port}"]

    def _variables(self):
        return os.environ | {"PYTHONPATH": str(next(self._venv.glob("lib/python*/site-packages")))}

    def _start_debian(self, command):
        architecture = sysconfig.get_config_var("MULTIARCH")
        libraries = [f"{root}/{lib}/{architecture}" for root in _debian_roots() for lib in ["lib", "usr/lib"]]
        self._start(command, LD_LIBRARY_PATH=os.pathsep.join(libraries), PYTHONHOME="/usr", PYTHONPATH="")

    def _start(self, command, **variables):
        with (self.folder / "output").open("a") as output:
            streams = {"stdin": subprocess.PIPE, "stdout": output, "stderr": output}
            variables = self._variables() | variables
            self.process = subprocess.Popen(command, cwd=self.folder, env=variables, start_new_session=True, **streams)


@pytest.fixture(name="host")
def host_fixture(etcd):
    with tempfile.TemporaryDirectory() as folder, reserved_port() as port:
        host = Host(Path(folder), port.getsockname()[1], etcd.endpoint)
        yield host
        if host.process is not None:
            with host.process, contextlib.suppress(ProcessLookupError):
                os.killpg(host.process.pid, signal.SIGKILL)
        print(host.output())  # pytest shows it if the test has failed
