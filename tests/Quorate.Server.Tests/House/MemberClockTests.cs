using System.Diagnostics;
using System.Reflection;
using System.Reflection.Emit;
using Quorate.Fixtures;
using Quorate.Node;
using Xunit;

namespace Quorate.Server.Tests.House;

/// <summary>
/// A member's code takes its time from <see cref="MemberClock"/>, because the ageing test cannot reach a timer on the
/// system's clock.
/// </summary>
public sealed class MemberClockTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
        | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    // These types and namespaces may read the system's clock, but may set no timer on it. They measure how long work
    // takes, or date it for a reader outside the member.
    private static readonly string[] Measuring =
    [
        "MemberClock", "CallMeter", "QueueMeter", "JsonGateway", "RedisSession", "SessionBlocking", "RequestTimes",
        "TransactionTrace", "Compactor", "MessageSearch", "Reports", "Logging", "HttpAnswer",

        // These compare it with the dates of files and certificates.
        "IdentityWatch", "ServerTls", "TrustPath",

        // A seed is a producer, also outside a member, and a producer dates its records with its own clock.
        "RecordSeed",

        // All members of a process share this cache.
        "Passwords",
    ];

    // These may also wait in real time.
    private static readonly string[] Waiting =
    [
        // They wait for a thread, a disk, a socket or another process. None of those works while a test skips time.
        "Loop", "Files", "Peers", "NodeRuntime", "LineLog", "Sockets", "Http1Transport", "Http2Stream", "GrpcStream",
        "Traces", "Watchdog", "BackupLocations",

        // They run before the member has started.
        "KeyCommand", "ClusterStart", "ClusterJoin", "StatefulSetStart",

        // Only the command line uses the system's clock here.
        "BackupRun", "BackupShelf", "MomentCall", "RpcChunkSource", "ChunkUpload", "LiveRestore",
    ];

    private static IEnumerable<Type> MemberTypes =>
        ((string[])["Node", "Doors", "Rpc", "Etcd.Door", "Admin", "Backup", "Server"])
        .Concat(Repository.Kinds.Select(static kind => $"{kind}.Door"))
        .SelectMany(static project => Assembly.Load($"Quorate.{project}").GetTypes())
        .Where(static type => !type.IsNested);

    [Fact]
    [Trait("Category", "Slow")]
    public void Only_the_listed_code_uses_the_clock_of_the_system()
    {
        (Type Type, MethodBase Call)[] uses =
            [.. MemberTypes.SelectMany(static type => UsesOf(type).Select(call => (type, call)))];
        string[] unlisted =
        [
            .. from use in uses
               where !Waiting.Concat(Reads(use.Call) ? Measuring : []).Any(name => Covers(name, use.Type))
               select $"{use.Type}: {use.Call.DeclaringType!.Name}.{use.Call.Name}",
        ];
        Assert.True(unlisted.Length == 0, $"Use INodeClient.Time in:\n{string.Join('\n', unlisted.Distinct())}");
        Assert.All(Waiting.Concat(Measuring), name => Assert.Contains(uses, use => Covers(name, use.Type)));
    }

    [Fact]
    public void The_check_finds_each_form_of_use() => Assert.Equal(
        [".ctor", "CancelAfter", "WaitAsync", "get_TickCount64"],
        UsesOf(typeof(Sample)).Select(static call => call.Name).Order(StringComparer.Ordinal));

    private static bool Covers(string name, Type type) => type.Name == name || type.Namespace?.Split('.')[^1] == name;

    // CancelAfter follows the clock that its source was made with.
    private static IEnumerable<MethodBase> UsesOf(Type type)
    {
        MethodBase[] calls = [.. CallsOf(type).Distinct()];
        bool makesPlainSource = calls.Any(static call => call.DeclaringType == typeof(CancellationTokenSource)
            && (call.IsStatic || call.IsConstructor) && !Takes<TimeProvider>(call));
        return calls.Where(call => Reads(call) || Waits(call) || (makesPlainSource && call.Name == "CancelAfter"));
    }

    private static bool Reads(MethodBase call) => call.DeclaringType == typeof(Stopwatch)
        || call.Name is "get_TickCount" or "get_TickCount64" or "get_UtcNow" or "get_Now" or "get_Today";

    private static bool Waits(MethodBase call) => (call.DeclaringType!.Name, call.Name) switch
    {
        (nameof(TimeProvider), "get_System") or (nameof(Timer), ".ctor") or (nameof(Thread), "Sleep") => true,
        (nameof(PeriodicTimer) or nameof(CancellationTokenSource), ".ctor") or (_, "Delay" or "WaitAsync") =>
            (Takes<TimeSpan>(call) || Takes<int>(call)) && !Takes<TimeProvider>(call),
        _ => false,
    };

    private static bool Takes<T>(MethodBase call) =>
        call.GetParameters().Any(static parameter => parameter.ParameterType == typeof(T));

    // Lambdas and asynchronous methods are compiled into nested types.
    private static IEnumerable<MethodBase> CallsOf(Type type) => type.GetMembers(Declared).OfType<MethodBase>()
        .SelectMany(CallsOf).Concat(type.GetNestedTypes(Declared).SelectMany(CallsOf))
        .Where(static call => call.DeclaringType?.Namespace?.StartsWith("System", StringComparison.Ordinal) == true);

    private static IEnumerable<MethodBase> CallsOf(MethodBase method)
    {
        byte[] code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (int at = 0; at < code.Length;)
        {
            OpCode instruction = Instructions[code[at] == 0xFE ? 0xFE00 | code[at + 1] : code[at]];
            at += instruction.Size;
            if (instruction.OperandType == OperandType.InlineMethod)
            {
                yield return method.Module.ResolveMethod(
                    BitConverter.ToInt32(code, at), method.DeclaringType!.GetGenericArguments(),
                    method.IsGenericMethod ? method.GetGenericArguments() : null)!;
            }

            at += instruction.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(code, at)),
                _ => 4,
            };
        }
    }

    private static Dictionary<int, OpCode> Instructions { get; } = typeof(OpCodes).GetFields()
        .Select(static one => (OpCode)one.GetValue(null)!).ToDictionary(static one => one.Value & 0xFFFF);

    private static class Sample
    {
        public static async Task<Func<long>> RunAsync(Task work, TimeSpan time, TimeProvider clock)
        {
            using var followed = new PeriodicTimer(time, clock);
            using var missed = new PeriodicTimer(time);
            using var source = new CancellationTokenSource();
            source.CancelAfter(time);
            await work.WaitAsync(time, clock, source.Token);
            await work.WaitAsync(time, source.Token);
            return static () => Environment.TickCount64;
        }
    }
}
