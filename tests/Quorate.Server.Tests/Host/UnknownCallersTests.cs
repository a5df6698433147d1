using Quorate.Host;
using Xunit;

namespace Quorate.Server.Tests.Host;

public sealed class UnknownCallersTests
{
    private readonly UnknownCallers _callers = new(static (_, _) => throw new InvalidOperationException());

    [Fact]
    public void A_caller_is_forgotten_a_minute_after_its_last_call()
    {
        _callers.Add(new(1), ["http://127.0.0.1:1"], now: 0);
        _callers.Add(new(2), ["http://127.0.0.1:2"], now: 0);
        _callers.Add(new(1), ["http://127.0.0.1:1"], now: 30_000);

        Assert.Equal([2UL, 1UL], _callers.Recent(60_000).Select(static one => one.Id));
        Assert.Equal([1UL], _callers.Recent(60_001).Select(static one => one.Id));
        Assert.Empty(_callers.Recent(90_001));
    }

    [Fact]
    public void Only_the_newest_callers_are_remembered()
    {
        for (ulong id = 1; id <= 100; id++) { _callers.Add(new(id), ["http://127.0.0.1:1"], now: 0); }

        Assert.Equal(Enumerable.Range(85, 16), _callers.Recent(0).Select(static one => (int)one.Id));
    }
}
