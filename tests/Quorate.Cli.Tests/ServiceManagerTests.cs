using System.Net.Sockets;
using System.Text;
using Quorate.Host;
using Xunit;

namespace Quorate.Cli.Tests;

public sealed class ServiceManagerTests
{
    // Goal: a unit of Type=notify learns when the service serves, by a socket file and by an abstract name.
    [Theory]
    [InlineData("/")]
    [InlineData("@")]
    public void Systemd_is_told(string kind)
    {
        Assert.SkipUnless(Platform.IsLinux, "only Linux has systemd");
        string name = Path.Combine(Path.GetTempPath(), $"quorate-notify-{Guid.NewGuid():n}");
        string address = kind == "@" ? "@" + name : name;
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(kind == "@" ? "\0" + name : name));
        socket.ReceiveTimeout = 10_000;

        var manager = new ServiceManager(address);
        manager.Ready();
        manager.Stopping();

        byte[] buffer = new byte[100];
        Assert.Equal("READY=1", Encoding.ASCII.GetString(buffer, 0, socket.Receive(buffer)));
        Assert.Equal("STOPPING=1", Encoding.ASCII.GetString(buffer, 0, socket.Receive(buffer)));
        File.Delete(name);
    }

    // Goal: a node that hangs gives no sign of life, though its process has time.
    [Fact]
    public async Task Who_hangs_is_not_alive()
    {
        Assert.SkipUnless(Platform.IsLinux, "only Linux has systemd");
        string name = Path.Combine(Path.GetTempPath(), $"quorate-notify-{Guid.NewGuid():n}");
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(name));
        using var stop = new CancellationTokenSource();
        var turns = new System.Collections.Concurrent.BlockingCollection<TaskCompletionSource>();
        Task keeping = Watchdog.KeepAsync(new ServiceManager(name), TimeSpan.FromMilliseconds(2), () =>
        {
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            turns.Add(turn);
            return turn.Task;
        }, stop.Token);

        byte[] buffer = new byte[100];
        turns.Take(TestContext.Current.CancellationToken).SetResult();
        Assert.Equal("WATCHDOG=1", Encoding.ASCII.GetString(buffer, 0, await socket.ReceiveAsync(buffer, TestContext.Current.CancellationToken)));
        turns.Take(TestContext.Current.CancellationToken); // It hangs.
        await RealTime.PassAsync(50, TestContext.Current.CancellationToken);
        Assert.Equal(0, socket.Available);
        await stop.CancelAsync();
        await keeping;
        File.Delete(name);
    }

    [Theory]
    [InlineData("30000000", "7", 30.0)]
    [InlineData("30000000", null, 30.0)]
    [InlineData("30000000", "8", null)] // For another process of the service.
    [InlineData(null, "7", null)]
    [InlineData("soon", "7", null)]
    public void Signs_of_life_are_given_if_they_are_waited_for(string? microseconds, string? process, double? seconds) =>
        Assert.Equal(seconds, Watchdog.PatienceOf(microseconds, process, own: 7)?.TotalSeconds);

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("/nowhere/socket")]
    public void Nobody_who_listens_is_no_failure(string? address) => new ServiceManager(address).Ready();

    // Goal: elsewhere than under the service manager of Windows such a start is refused at once, and starts nothing.
    [Fact]
    public async Task A_start_as_a_service_that_no_manager_has_made_is_refused()
    {
        string log = Path.Combine(Path.GetTempPath(), $"quorate-service-{Guid.NewGuid():n}");
        var error = new StringWriter();
        int code = await CommandLine.RunAsync(["start", "--service-log", log], TextWriter.Null, error);
        Assert.Equal((int)ExitCode.Usage, code);
        Assert.Contains("service manager", error.ToString(), StringComparison.Ordinal);
        File.Delete(log);
    }
}
