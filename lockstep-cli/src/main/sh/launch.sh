# shellcheck shell=bash
# Finds Java and starts the command. The launchers of the checkout and of the packages both read this file.
# It must run with Bash 3.2 and BSD tools, as on macOS.

say() { printf 'lockstep: %s\n' "$*" >&2; }

# The feature release of the Java in a folder, such as 25; nothing if there is none.
release_of() {
  [ -x "$1/bin/java" ] || return 0
  local version=
  if [ -r "$1/release" ]; then
    version=$(sed -n 's/^JAVA_VERSION="\([0-9.]*\).*/\1/p' "$1/release")
  fi
  if [ -z "$version" ]; then
    version=$("$1/bin/java" -version 2>&1 | sed -n 's/.* version "\([0-9.]*\).*/\1/p') || true
  fi
  version=${version#1.} # Java 8 calls itself 1.8
  printf '%s' "${version%%.*}"
}

home_on_path() {
  local java link home reported=
  java=$(command -v java) || return 0
  while [ -L "$java" ]; do
    link=$(readlink "$java")
    case $link in
      /*) java=$link ;;
      *) java=$(dirname "$java")/$link ;;
    esac
  done
  home=$(cd "$(dirname "$java")/.." && pwd -P)
  # macOS' /usr/bin/java and the shims of version managers are not inside the JDK that they start.
  if [ ! -r "$home/release" ]; then
    reported=$("$java" -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java\.home = //p') || true
  fi
  printf '%s' "${reported:-$home}"
}

find_java() {
  local seen='' home release
  for home in "${JAVA_HOME:-}" "$(home_on_path)"; do
    if [ -n "$home" ]; then
      release=$(release_of "$home")
      if [ "${release:-0}" -ge 25 ]; then
        java_home=$home
        return
      fi
      seen="$seen $home has ${release:+Java }${release:-no Java}."
    fi
  done
  say "Java 25 or newer is required.${seen:- JAVA_HOME is not set, and java is not on the PATH.}" \
    "Install Java, or set JAVA_HOME to its directory."
  exit 1
}

# Nobody records the events of these libraries, and preparing them takes a tenth of a short command's time.
without_jfr=(-Dio.lettuce.core.jfr=false -Dio.netty.jfr.enabled=false)

# archive_classes JAR: writes classes.jsa beside it, with which the JVM starts in half the time. The command also works without.
archive_classes() {
  local archive=${1%/*}/classes.jsa
  rm -f "$archive"
  "$java_home/bin/java" -XX:ArchiveClassesAtExit="$archive.part" -Xlog:disable -XX:TieredStopAtLevel=1 "${without_jfr[@]}" \
    -cp "$1" dev.lockstep.cli.ClassArchive >/dev/null 2>&1 || true
  # That exit code is the training command's, and says nothing about the archive. A truncated one would crash every start, so try it,
  # and flush it before it gets its name.
  if [ -f "$archive.part" ] && "$java_home/bin/java" -Xshare:on -XX:SharedArchiveFile="$archive.part" -XX:+VerifySharedSpaces \
    -XX:+ErrorFileToStderr -XX:-CreateCoredumpOnCrash -cp "$1" -version >/dev/null 2>&1 && sync "$archive.part" 2>/dev/null; then
    mv -f "$archive.part" "$archive"
  else
    rm -f "$archive.part"
  fi
}

# launch NAME JAR ARGUMENT...: becomes the JVM, so that a signal to this process is a signal to the JVM. The help shows NAME.
launch() {
  local typed=$1 jar=$2 archive=${2%/*}/classes.jsa terminals size options for_data small
  shift 2
  # In a locale that knows only ASCII, as under cron, Java would read question marks for all other letters of names and patterns.
  case $(locale charmap 2>/dev/null) in
    '' | ANSI_X3.4-1968) export LC_ALL=C.UTF-8 ;;
  esac

  terminals=0
  if [ -t 1 ]; then terminals=$terminals,1; fi
  if [ -t 2 ]; then terminals=$terminals,2; fi
  options=(-Dlockstep.command="$typed" -Dlockstep.terminals="$terminals" "${without_jfr[@]}")
  if [ -t 1 ] && [ "${1:-}" = doctor ]; then
    size=$(stty size 2>/dev/null </dev/tty) || size=
    options+=(-Dlockstep.columns="${size#* }")
  fi
  # Another Java than the one that wrote the archive starts without it, and would log that as an error.
  options+=(-Xshare:auto -Xlog:disable '-Xlog:all=error,cds*=off:stderr')
  if [ -f "$archive" ]; then options+=(-XX:SharedArchiveFile="$archive"); fi
  # The optimising compiler halves the cost of a write or a key. With its usual thresholds and inlining it would also compile what only
  # the start runs, and take more processor time than a copy of a million keys.
  for_data=(-XX:+UseSerialGC -XX:Tier4InvocationThreshold=100000 -XX:Tier4MinInvocationThreshold=20000
    -XX:Tier4CompileThreshold=200000 -XX:Tier4BackEdgeThreshold=1000000 -XX:FreqInlineSize=100 -XX:InlineSmallCode=1000)
  # The same holds for the quick compiler. What runs for each key still reaches these thresholds within the first thousand keys.
  for_data+=(-XX:Tier3InvocationThreshold=1000 -XX:Tier3MinInvocationThreshold=500 -XX:Tier3CompileThreshold=5000)
  # Without these options, the size of a service would follow the machine's, and it would outlive threads that ran out of memory.
  small=(-Xms28m -Xmn12m -XX:MinHeapFreeRatio=15 -XX:MaxHeapFreeRatio=30 -Dio.netty.allocator.type=pooled -XX:+ExitOnOutOfMemoryError)
  # For the other commands, that compiler and a parallel collector take more than they give. Only a drill computes for minutes.
  case "$* " in
    'sync '* | 'verify '* | 'backup '* | 'restore '*) options+=("${for_data[@]}") ;;
    drill*--workload?database*) options+=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC) ;; # its callers mostly wait
    'drill '*) ;;
    'watch '*) options+=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC "${small[@]}") ;;
    'proxy '*) options+=("${for_data[@]}" "${small[@]}" -Dio.netty.leakDetection.level=disabled -Dio.netty.allocator.numDirectArenas=1
      -Dio.netty.allocator.numHeapArenas=0 -XX:CICompilerCount=2) ;;
    *) options+=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC) ;;
  esac

  exec "$java_home/bin/java" "${options[@]}" -jar "$jar" "$@"
}
