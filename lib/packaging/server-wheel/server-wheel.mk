# server-wheel.mk - the wheel lambdainvoke-server: the server and the CLI of this build, with the shared libraries that they need.

# Debian 12's libraries need glibc 2.34, and so does the process executor (posix_spawn_file_actions_addclosefrom_np).
SERVER_GLIBC := 2.34
# The connector for MongoDB is left out, because Debian's libmongoc needs 33 MB of ICU, and through that glibc 2.36.
SERVER_WHEEL_PARTS := $(filter-out mongo,$(PARTS))
SERVER_WHEEL_LACKS = $(strip $(filter-out $(PARTS_MADE),$(SERVER_WHEEL_PARTS)) $(if $(HOST),,libmicrohttpd) $(if $(HAVE_WSLAY),,libwslay) \
	$(if $(HAVE_CODE),,minizip) $(if $(call have,yaml-0.1),,libyaml))

.PHONY: server-wheel
server-wheel: $(HOST) $(CLI) $(PARTS_SO) ## a wheel with the server, the CLI and their libraries, for pip install on Linux; in build/wheels
	@[ -z '$(SERVER_WHEEL_LACKS)' ] || { echo 'the server would lack $(SERVER_WHEEL_LACKS): make deps'; exit 1; }
	$(Q)PYTHONPATH=lib/packaging $(PYTHON) -B lib/packaging/server-wheel/pack.py $(VERSION) $(SERVER_GLIBC) $(WHEEL_DIR) $(LAUNCHER) $(HOST) $(CLI) \
	    $(addsuffix .$(SOVERSION),$(call part_so,$(SERVER_WHEEL_PARTS)))
