using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf.Reflection;
using Quorate.Admin;
using Quorate.Doors.Audit;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.Node.Logging;
using Quorate.Rpc;
using Xunit;

namespace Quorate.Server.Tests.Doors;

[ExpectsErrors("audit-log-failed")]
public sealed class AuditLogTests
{
    private static readonly PortServices Services = EtcdApi.With(AdminService.Describe());

    private static readonly AuditEvent Change = new("user-add", "etcd", "default", "root", "[::1]:7", AuditOutcome.Ok);
    private static readonly AuditEvent Login = Change with { Name = AuditEvent.Login };

    private readonly ConcurrentQueue<JsonNode> _lines = new();
    private readonly RecordingLog _log = new();
    private readonly FakeTime _time = new();

    [Fact]
    public async Task Repeated_logins_are_counted_and_changes_are_not()
    {
        await using (AuditLog audit = Open())
        {
            for (int port = 1; port <= 5; port++) { audit.Write(Login with { From = $"[::ffff:10.0.0.1]:{port}" }); }
            audit.Write(Change);
            audit.Write(Change);
            _time.Advance(AuditLog.Window);
            audit.Write(Login with { From = "10.0.0.1" });
        }

        Assert.Equal(
            ["login 10.0.0.1 1", "user-add ::1 1", "user-add ::1 1", "login 10.0.0.1 4", "login 10.0.0.1 1"],
            _lines.Select(static line => $"{line["event"]} {line["from"]} {line["count"]}"));
    }

    [Fact]
    public async Task An_abandoned_login_is_recorded()
    {
        await using (AuditLog audit = Open())
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
                await audit.WatchLoginAsync(ValueTask.FromCanceled<bool>(new(true)), "redis", "cache", "app", "::1"));
        }

        JsonNode line = Assert.Single(_lines);
        Assert.Equal("login app failed", $"{line["event"]} {line["user"]} {line["outcome"]}");
    }

    [Fact]
    public async Task A_flood_of_refusals_hides_neither_a_login_nor_a_change()
    {
        await using (AuditLog audit = Open())
        {
            for (int i = 0; i < AuditLog.MaxDistinct + 7; i++)
            {
                audit.Write(Login with { User = $"guess{i}", Outcome = AuditOutcome.Denied });
            }

            audit.Write(Login);
            audit.Write(Change);
            _time.Advance(AuditLog.Window);
            await Eventually.TrueAsync(() => _lines.Count == AuditLog.MaxDistinct + 3);
            Assert.Equal(7, audit.Dropped);
        }

        Assert.Equal(
            ["login 1", "user-add 1", "events-dropped 7"],
            _lines.Skip(AuditLog.MaxDistinct).Select(static line => $"{line["event"]} {line["count"]}"));
    }

    [Fact]
    public async Task A_name_cannot_forge_a_line_or_make_it_long()
    {
        const string Forged = "x\"}\n{\"event\":\"forged";
        await using (AuditLog audit = Open())
        {
            audit.Write(Change with
            {
                User = Forged,
                Details = [new("name", "\ud800" + new string('n', 100_000)), .. Enumerable.Repeat(
                    new LogField("rules", "r"), 1000)],
            });
        }

        JsonNode line = Assert.Single(_lines);
        Assert.Equal((Forged, true), ((string)line["user"]!, (bool)line["details"]!["truncated"]!));
        Assert.InRange(line.ToJsonString().Length, 0, 1000);
    }

    [Fact]
    public async Task Refusals_beyond_the_limit_lose_only_their_details()
    {
        await using (AuditLog audit = Open())
        {
            for (int i = 0; i < 2 * AuditLog.MaxDistinct; i++)
            {
                audit.Write(Change with { Outcome = AuditOutcome.Denied, Details = [new("key", i)] });
            }
        }

        Assert.Equal(AuditLog.MaxDistinct + 2, _lines.Count);
        Assert.Equal(
            2 * AuditLog.MaxDistinct,
            _lines.Where(static line => (string?)line["user"] == "root").Sum(static line => (int)line["count"]!));
    }

    [Fact]
    public async Task Lines_wait_while_the_disk_is_full_and_reads_cannot_displace_a_change()
    {
        const int Reads = AuditWriter.MaxWaitingBytes / (AuditLine.MaxDetails * 256);
        bool isFull = true;
        await using var audit = new AuditLog(
            (bytes, flush) => Take(Volatile.Read(ref isFull) ? throw new IOException("No space left") : bytes, flush),
            member: 1, _log, _time)
        {
            DataKeyspaces = ["*"],
        };
        AuditEvent read = Change with
        {
            Name = "range",
            Class = AuditClass.Read,
            Details = [.. Enumerable.Repeat(new LogField("key", new string('k', 256)), AuditLine.MaxDetails)],
        };
        for (int i = 0; i < Reads; i++) { audit.Write(read); }
        audit.Write(Change);
        await Eventually.TrueAsync(() => _log.Count("audit-log-failed") == 1);
        Volatile.Write(ref isFull, false);
        await Eventually.TrueAsync(() =>
        {
            _time.Advance(AuditLog.Window);
            return Count("events-dropped") > 0;
        });
        Assert.Equal((1, Reads), (Count("user-add"), Count("range") + Count("events-dropped")));

        int Count(string name) =>
            _lines.Where(line => (string?)line["event"] == name).Sum(static line => (int)line["count"]!);
    }

    [Fact]
    public async Task Only_changes_wait_for_a_flush_and_they_share_it()
    {
        using var disk = new SemaphoreSlim(0);
        var flushes = new ConcurrentQueue<bool>();
        await using var audit = new AuditLog(Append, member: 1, _log, _time) { DataKeyspaces = ["*"] };
        Assert.False(audit.Write(Change with { Class = AuditClass.Read }).IsDue);
        await Eventually.TrueAsync(() => !flushes.IsEmpty);
        Task first = audit.Write(Change).WaitAsync();
        Task second = audit.Write(Change with { Class = AuditClass.Write }).WaitAsync();
        disk.Release();
        await Eventually.TrueAsync(() => flushes.Count == 2);
        Assert.False(first.IsCompleted || second.IsCompleted);
        disk.Release();
        await Task.WhenAll(first, second);
        Assert.Equal([false, true], flushes);

        void Append(ReadOnlySpan<byte> lines, bool flush)
        {
            flushes.Enqueue(flush);
            disk.Wait();
        }
    }

    [Fact]
    public async Task A_destination_that_hangs_releases_the_running_changes_and_refuses_later_ones()
    {
        using var disk = new SemaphoreSlim(0);
        using var called = new SemaphoreSlim(0);
        await using var audit = new AuditLog(Append, member: 1, _log, _time) { DataKeyspaces = ["orders"] };
        Task running = audit.Write(Change).WaitAsync();
        await called.WaitAsync(TestContext.Current.CancellationToken);
        Assert.False(audit.Refuses(AuditClass.Admin, "default"));
        _time.Advance(AuditWriter.StallTimeout);
        await running;
        Assert.True(audit.Refuses(AuditClass.Admin, "default") && audit.Refuses(AuditClass.Write, "orders"));
        Assert.False(audit.Refuses(AuditClass.Write, "default") || audit.Refuses(AuditClass.Read, "orders"));
        Assert.Equal("audit_log", Assert.Single(audit.Problems()).Check);

        disk.Release();
        await Eventually.TrueAsync(() => !audit.IsFailing);
        Assert.Single(_lines);

        void Append(ReadOnlySpan<byte> lines, bool flush)
        {
            called.Release();
            disk.Wait();
            Take(lines, flush);
        }
    }

    [Fact]
    public async Task Changes_are_refused_before_a_slow_destination_loses_a_line()
    {
        using var disk = new ManualResetEventSlim();
        await using var audit = new AuditLog((_, _) => disk.Wait(), member: 1, _log, _time) { DataKeyspaces = ["*"] };
        AuditEvent write = Change with
        {
            Class = AuditClass.Write,
            Details = [.. Enumerable.Repeat(new LogField("key", new string('k', 256)), AuditLine.MaxDetails)],
        };
        while (!audit.Refuses(AuditClass.Write, "default") && audit.Dropped == 0) { audit.Write(write); }
        disk.Set();
        Assert.Equal(0, audit.Dropped);
        await Eventually.TrueAsync(() => !audit.IsFailing);
    }

    [Fact]
    public void A_file_is_private_and_survives_rotation_and_a_torn_line()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("quorate-audit-");
        try
        {
            string path = Path.Combine(directory.FullName, "audit");
            Assert.Throws<IOException>(() => AuditDestination.Open(Path.Combine(path, "missing")));
            AppendLines append = AuditDestination.Open(path)!;
            append("one\n"u8, flush: true);
            File.Move(path, path + ".1");
            append("to"u8, flush: false);
            append("three\n"u8, flush: true);
            Assert.Equal(("one\n", "to\nthree\n"), (File.ReadAllText(path + ".1"), File.ReadAllText(path)));
            Assert.True(
                OperatingSystem.IsWindows()
                || File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    // Whoever adds an RPC decides here whether it is audited.
    [Fact]
    public void Every_administrative_RPC_is_audited_and_documented()
    {
        string[] onlyRead =
        [
            "AuthStatus", "Check", "Defragment", "Downgrade", "Grants", "Hash", "List", "MemberList", "RoleGet",
            "RoleList", "Show", "Status", "UserGet", "UserList", "Watch",
        ];
        string[] partsOfRestore = ["Seal", "Write", "WriteChunk"]; // Its beginning and its end are audited.
        string[] paths = [.. Requests().Select(static rpc => rpc.Path)];
        Assert.Empty(AuditedRpcs.Events.Keys.Except(paths));
        Assert.Equal(
            onlyRead.Concat(partsOfRestore).Order(StringComparer.Ordinal),
            paths.Where(static path => !Services.Rpcs.IsAboutKeys(path)).Except(AuditedRpcs.Events.Keys)
                .Select(static path => path[(path.LastIndexOf('/') + 1)..]).Distinct().Order(StringComparer.Ordinal));
        string page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "operations", "audit.md"));
        Assert.All(AuditedRpcs.Events.Values, name => Assert.Contains($"`{name}`", page, StringComparison.Ordinal));
    }

    // Whoever adds a text to an audited request decides whether lines show it.
    [Fact]
    public void Secrets_and_data_in_requests_are_hidden()
    {
        string[] hidden =
        [
            "chunk", "current_password", "data", "hashedPassword", "keyspace_token", "password", "payload", "question",
            "seed_steps",
        ];
        Assert.Equal(
            hidden,
            Requests().Where(static rpc => AuditedRpcs.Events.ContainsKey(rpc.Path))
                .SelectMany(static rpc => Hidden(rpc.Type)).Distinct().Order(StringComparer.Ordinal));

        static IEnumerable<string> Hidden(MessageDescriptor type) =>
            type.Fields.InFieldNumberOrder().SelectMany(static field => !AuditedRpcs.IsShown(field) ? [field.Name]
                : field.FieldType == FieldType.Message ? Hidden(field.MessageType) : []);
    }

    private static IEnumerable<(string Path, MessageDescriptor Type)> Requests() =>
        Services.Rpcs.All.Select(static rpc => (rpc.Path, rpc.RequestType))
            .Concat(Services.Rpcs.Streams.Select(static rpc => (rpc.Path, rpc.RequestType)));

    private AuditLog Open() => new(Take, member: 1, _log, _time);

    private void Take(ReadOnlySpan<byte> bytes, bool flush)
    {
        foreach (string line in Encoding.UTF8.GetString(bytes).Split('\n')[..^1])
        {
            _lines.Enqueue(JsonNode.Parse(line)!);
        }
    }
}
