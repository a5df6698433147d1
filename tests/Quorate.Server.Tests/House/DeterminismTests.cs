using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Server.Tests.House;

/// <summary>
/// The second determinism net: reads the compiled metadata of each deterministic assembly, because the analyzer does not see
/// types in signatures, nor the Monitor behind a lock statement.
/// </summary>
public sealed class DeterminismTests
{
    private static readonly string[] ForbiddenNamespaces =
    [
        "System.Threading", "System.Threading.Tasks", "System.Threading.Channels", "System.Net", "System.Net.Sockets",
        "System.Collections.Concurrent", "System.Timers", "System.Diagnostics.Tracing", "Microsoft.Win32",
    ];

    private static readonly string[] ForbiddenTypes =
    [
        "System.DateTime", "System.DateTimeOffset", "System.TimeProvider", "System.Diagnostics.Stopwatch",
        "System.Diagnostics.Process", "System.Environment", "System.Random", "System.Guid", "System.HashCode", "System.IO.File",
        "System.IO.FileStream", "System.IO.FileInfo", "System.IO.Directory", "System.IO.DirectoryInfo", "System.IO.RandomAccess",
        "System.Console", "System.Security.Cryptography.RandomNumberGenerator",
        "System.Collections.Immutable.ImmutableDictionary`2", "System.Collections.Immutable.ImmutableHashSet`1",
    ];

    // Readers of an engine run on other threads than its one writer (Engine/DESIGN.md): publishing a pointer to them and
    // counting who still reads a file are the only uses, and they do not change what any of them sees. Machines on
    // different loops share the counter of KeyCacheMemory, which decides only how a key is found. Redis' interpreters
    // share CompiledScripts, which decides only whether a script is compiled again.
    private static readonly (string Assembly, string Type)[] Exceptions =
    [
        ("Quorate.Storage", "System.Threading.Volatile"),
        ("Quorate.Storage", "System.Threading.Interlocked"),
        ("Quorate.Storage", "System.Threading.Monitor"),
        ("Quorate.Storage", "System.Threading.Lock"),
        ("Quorate.StateMachines", "System.Threading.Volatile"),
        ("Quorate.StateMachines", "System.Threading.Interlocked"),
        ("Quorate.Redis.Machine", "System.Threading.Monitor"),
    ];

    public static TheoryData<string> Deterministic =>
    [
        "Quorate.Core", "Quorate.Raft", "Quorate.Storage", "Quorate.StateMachines", "Quorate.Replication",
        .. Repository.Kinds.Select(static kind => $"Quorate.{kind}.Machine"),
    ];

    private const string IteratorThread = "System.Environment.get_CurrentManagedThreadId";

    [Theory]
    [MemberData(nameof(Deterministic))]
    public void A_deterministic_assembly_names_nothing_that_differs_between_runs(string assembly)
    {
        using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, assembly + ".dll"));
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        var named = new SortedSet<string>(StringComparer.Ordinal);
        var called = new SortedSet<string>(StringComparer.Ordinal);
        foreach (TypeReferenceHandle handle in metadata.TypeReferences)
        {
            TypeReference type = metadata.GetTypeReference(handle);
            string space = metadata.GetString(type.Namespace);
            string name = $"{space}.{metadata.GetString(type.Name)}";
            if (ForbiddenNamespaces.Contains(space) || ForbiddenTypes.Contains(name)) { named.Add(name); }
        }

        foreach (MemberReferenceHandle handle in metadata.MemberReferences)
        {
            MemberReference member = metadata.GetMemberReference(handle);
            if (member.Parent.Kind != HandleKind.TypeReference) { continue; }
            TypeReference parent = metadata.GetTypeReference((TypeReferenceHandle)member.Parent);
            string full = $"{metadata.GetString(parent.Namespace)}.{metadata.GetString(parent.Name)}.{metadata.GetString(member.Name)}";
            if (full == "System.String.GetHashCode") { named.Add(full); }
            if (full != IteratorThread) { called.Add(full); }
        }

        // The compiler writes this one into every iterator, to hand an enumerator out only once; it changes nothing.
        if (!called.Any(full => full.StartsWith("System.Environment.", StringComparison.Ordinal))) { named.Remove("System.Environment"); }

        named.RemoveWhere(name => Exceptions.Contains((assembly, name)));
        Assert.Empty(named);
    }

    // Goal: overflow in replicated state stops the node. The compiler notes in the symbols how it was called.
    [Theory]
    [MemberData(nameof(Deterministic))]
    public void A_deterministic_assembly_checks_its_arithmetic(string assembly)
    {
        var compilationOptions = new Guid("B5FEEC05-8CD0-4A83-96DA-466284BB4BD8");
        using FileStream file = File.OpenRead(Path.Combine(AppContext.BaseDirectory, assembly + ".pdb"));
        using var provider = MetadataReaderProvider.FromPortablePdbStream(file);
        MetadataReader symbols = provider.GetMetadataReader();
        IEnumerable<string> options = symbols.GetCustomDebugInformation(EntityHandle.ModuleDefinition)
            .Select(symbols.GetCustomDebugInformation)
            .Where(information => symbols.GetGuid(information.Kind) == compilationOptions)
            .Select(information => Encoding.UTF8.GetString(symbols.GetBlobBytes(information.Value)));

        Assert.Contains("\0checked\0True\0", Assert.Single(options), StringComparison.Ordinal);
    }

    // The net must be able to fail: this test assembly names plenty of what it looks for.
    [Fact]
    public void The_net_catches_what_it_looks_for()
    {
        using FileStream file = File.OpenRead(typeof(DeterminismTests).Assembly.Location);
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        Assert.Contains(metadata.TypeReferences.Select(metadata.GetTypeReference), type =>
            metadata.GetString(type.Namespace) == "System.IO" && metadata.GetString(type.Name) == "File");
    }
}
