using System.Diagnostics;
using System.Runtime.InteropServices;
using Quorate.Conformance.Tests.Faults;

namespace Quorate.Conformance.Tests.ControlPlane;

/// <summary>What to run in a container.</summary>
/// <param name="Address">The pod's network, from <see cref="Containers.Attach"/>.</param>
/// <param name="Binary">The build of quorate that the image holds. It is <c>/app/quorate</c> in the container.</param>
/// <param name="Environment">All variables.</param>
/// <param name="Mounts">The directory of this machine for each mount path.</param>
internal sealed record ContainerSpec(
    string Address, string Binary, Dictionary<string, string> Environment, Dictionary<string, string> Mounts);

/// <summary>
/// Runs processes as a container engine would: as the image's user, with their own root directory, mounts and network.
/// Host names are resolved only from a hosts file that all of them share.
/// </summary>
internal sealed class Containers : IDisposable
{
    private const int Networks = 12;

    // The mounts exist only in the new mount namespace. Each step replaces the process, so signals reach the command.
    private const string Enter = """
        set -e
        root=$1; shift
        mount -t tmpfs -o mode=755 root "$root"
        mkdir -m 1777 "$root/tmp"
        while [ "$1" != -- ]; do mkdir -p "$root$2"; mount --rbind "$1" "$root$2"; shift 2; done
        shift
        exec chroot --userspec=1654:1654 "$root" "$@"
        """;

    private static readonly string[] SystemDirectories = ["/usr", "/bin", "/lib", "/lib64", "/dev", "/proc", "/sys"];

    private readonly NetworkLab _network = new(Networks, seed: 1);
    private readonly Queue<string> _free = [];
    private readonly Dictionary<string, string[]> _names = [];
    private readonly Lock _gate = new();
    private readonly string _root;
    private readonly string _etc;

    public Containers(string directory)
    {
        _root = Directory.CreateDirectory(Path.Combine(directory, "root")).FullName;
        _etc = Directory.CreateDirectory(Path.Combine(directory, "etc")).FullName;
        File.WriteAllText(Path.Combine(_etc, "nsswitch.conf"), "hosts: files\n");
        for (int i = 0; i < Networks; i++) { _free.Enqueue(_network.AddressOf(i)); }
    }

    /// <summary>Takes the address that was free for the longest time, so that a new pod has a new address.</summary>
    public string Attach()
    {
        lock (_gate) { return _free.Dequeue(); }
    }

    public void Detach(string address)
    {
        SetNames(address, []);
        lock (_gate) { _free.Enqueue(address); }
    }

    /// <summary>Sets the host names that resolve to an address.</summary>
    public void SetNames(string address, string[] names)
    {
        lock (_gate)
        {
            _names[address] = names;
            string hosts = Path.Combine(_etc, "hosts");
            File.WriteAllLines(
                hosts + ".new", _names.SelectMany(static one => one.Value.Select(name => $"{one.Key} {name}")));
            File.Move(hosts + ".new", hosts, overwrite: true);
        }
    }

    /// <summary>Starts a command, with its three standard streams redirected.</summary>
    public Process Start(ContainerSpec spec, IEnumerable<string> command)
    {
        var mounts = new Dictionary<string, string>(spec.Mounts)
        {
            ["/etc"] = _etc,
            ["/app"] = Path.GetDirectoryName(spec.Binary)!,
            ["/dotnet"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../..")),
        };
        foreach (string path in SystemDirectories.Where(Directory.Exists)) { mounts[path] = path; }
        string[] arguments =
        [
            "--mount", "--propagation=private", "/bin/sh", "-c", Enter, "sh", _root,
            .. mounts.SelectMany(static mount => new[] { mount.Value, mount.Key }), "--", .. command,
        ];
        var start = new ProcessStartInfo(Tool.Find("unshare"), arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = "/app:/usr/sbin:/usr/bin:/sbin:/bin";
        start.Environment["HOME"] = "/home/app"; // An engine takes it from the image's user.
        start.Environment["DOTNET_ROOT"] = "/dotnet"; // For a build that is not native.
        foreach ((string name, string value) in spec.Environment) { start.Environment[name] = value; }
        return _network.Launch(Enumerable.Range(0, Networks).First(i => _network.AddressOf(i) == spec.Address), start);
    }

    /// <summary>Runs a command to its end.</summary>
    public async Task<Tool.Result> RunAsync(ContainerSpec spec, IEnumerable<string> command, string input = "")
    {
        using Process process = Start(spec, command);
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> error = process.StandardError.ReadToEndAsync();
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await process.WaitForExitAsync().WaitAsync(Eventually.Deadline);
        return new(process.ExitCode, await output, await error);
    }

    /// <summary>Ends all processes that still run.</summary>
    public void Dispose() => _network.Dispose();
}
