using System.Security.Cryptography;
using Quorate.Linked;

namespace Aspire.Hosting;

/// <summary>Holds the members' data directories. A temporary one is created on first use.</summary>
internal sealed class ClusterDirectory : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly Lazy<string> _temporary = new(static () =>
        Directory.CreateTempSubdirectory("quorate-aspire-").FullName);

    private readonly Lock _lock = new();

    /// <summary>The directory that the user chose. It is never deleted.</summary>
    public string? Persistent { get; set; }

    public string PathOf(string member) => Path.Combine(Persistent ?? _temporary.Value, member);

    /// <summary>Records the peer ports of persistent data, and throws if an earlier run has used others.</summary>
    public void CheckPeerPorts(string firstMember, int[] ports)
    {
        if (Persistent is null) { return; }
        string file = Path.Combine(Persistent, $"{firstMember}.peers");
        string wanted = string.Join(", ", ports);
        if (!File.Exists(file) || !Directory.Exists(PathOf(firstMember)))
        {
            Directory.CreateDirectory(Persistent);
            File.WriteAllText(file, wanted);
        }
        else if (File.ReadAllText(file) is var stored && stored != wanted)
        {
            throw new DistributedApplicationException(
                $"The data in '{Persistent}' belongs to members with the peer ports [{stored}], but the AppHost "
                + $"has [{wanted}]. Restore the earlier values of WithMembers and peerPort, or use a new directory.");
        }
    }

    /// <summary>Reads or creates the token. Aspire asks for the console's link before the member starts.</summary>
    public string ConsoleTokenOf(string member)
    {
        string file = Path.Combine(PathOf(member), "admin-token");
        lock (_lock)
        {
            if (!File.Exists(file))
            {
                var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
                if (Platform.IsWindows)
                {
                    Directory.CreateDirectory(PathOf(member));
                }
                else
                {
                    Directory.CreateDirectory(PathOf(member), OwnerOnly);
                    options.UnixCreateMode = OwnerOnly & ~UnixFileMode.UserExecute;
                }

                using var writer = new StreamWriter(file, options);
                writer.WriteLine(RandomNumberGenerator.GetHexString(32, lowercase: true));
            }

            return File.ReadAllText(file).Trim();
        }
    }

    public void Dispose()
    {
        try
        {
            if (_temporary.IsValueCreated) { Directory.Delete(_temporary.Value, recursive: true); }
        }
        catch (IOException)
        {
            // A member is still stopping. A leftover temporary directory is no reason to fail the AppHost.
        }
    }
}
