using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

/// <summary>A node stops when its files are deleted, moved or replaced.</summary>
[ExpectsErrors("fatal")]
public sealed class LostFileTests
{
    [Theory]
    [InlineData("", "replace")]
    [InlineData("wal", "move")]
    [InlineData("wal", "replace")]
    [InlineData("wal/*", "delete")]
    [InlineData("wal/*", "replace")]
    public async Task A_log_that_lost_its_name_acknowledges_nothing(string path, string how)
    {
        SkipIfUnsupported(path, how);
        using var nodes = new Nodes(1);
        using var aside = new TempDirectory();
        NodeRuntime node = await StartAsync(nodes);
        Lose(nodes.DirectoryOf(1), path, how, aside.Path);
        Assert.NotEqual(RequestOutcome.Done, await WriteAsync(node));
        Assert.Equal(12, (await node.Fatal.WaitAsync(Eventually.Deadline)).ExitCode);
    }

    [Theory]
    [InlineData("", "delete")]
    [InlineData("LOCK", "delete")]
    [InlineData("identity", "delete")]
    [InlineData("shards/1", "move")]
    [InlineData("shards/1", "replace")]
    [InlineData("shards/1/gen-000001", "delete")]
    [Trait("Category", "Slow")]
    public async Task An_idle_node_notices_the_loss(string path, string how)
    {
        SkipIfUnsupported(path, how);
        using var nodes = new Nodes(1);
        using var aside = new TempDirectory();
        NodeRuntime node = await StartAsync(nodes);
        Lose(nodes.DirectoryOf(1), path, how, aside.Path);
        FatalError error = await node.Fatal.WaitAsync(Eventually.Deadline);
        Assert.Equal(12, error.ExitCode);
        Assert.Contains("deleted, moved or replaced", error.Cause.Message, StringComparison.Ordinal);
    }

    private static void SkipIfUnsupported(string path, string how)
    {
        Assert.SkipWhen(
            how == "replace" && !Platform.HasLinuxStatCalls, "only inode numbers tell a file from its copy");
        Assert.SkipWhen(
            Platform.IsWindows && path is not ("wal/*" or "identity"),
            "Windows moves neither the lock nor a directory with open files");
    }

    // The log prepares its next segment when it starts. After that, the node leaves its files alone.
    private static async Task<NodeRuntime> StartAsync(Nodes nodes)
    {
        NodeRuntime node = nodes.Start(1);
        await Eventually.TrueAsync(async () => await WriteAsync(node) == RequestOutcome.Done);
        return node;
    }

    private static async Task<RequestOutcome> WriteAsync(NodeRuntime node) =>
        (await node.ProposeAsync(Nodes.Shard, "key value"u8.ToArray())).Outcome;

    // The star stands for the first segment, which is in use.
    private static void Lose(string root, string path, string how, string aside)
    {
        string lost = path == "wal/*"
            ? Directory.GetFiles(Path.Combine(root, "wal"), "*.wal").Min(StringComparer.Ordinal)!
            : Path.Combine(root, path);
        (string copy, string moved) = (Path.Combine(aside, "copy"), Path.Combine(aside, "moved"));
        if (how == "replace") { Copy(lost, copy); }
        Directory.Move(lost, moved);
        if (how == "replace") { Directory.Move(copy, lost); }
        if (how != "delete") { return; }
        if (File.Exists(moved)) { File.Delete(moved); }
        else { Directory.Delete(moved, recursive: true); }
    }

    // The lock cannot be read while it is held.
    private static void Copy(string from, string to)
    {
        if (Directory.Exists(from))
        {
            Directory.CreateDirectory(to);
            foreach (string entry in Directory.GetFileSystemEntries(from))
            {
                Copy(entry, Path.Combine(to, Path.GetFileName(entry)));
            }
        }
        else if (Path.GetFileName(from) == "LOCK") { File.WriteAllBytes(to, []); }
        else { File.Copy(from, to); }
    }
}
