using Quorate.Doors.Common;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Server.Tests.Doors;

public class PasswordsTests
{
    // Goal: stored hashes stay valid. Python's hashlib made the keys. The last password exceeds a block of SHA-256.
    [Theory]
    [InlineData("secret", 0, "9160DEDC3A5EAC612A0378207728A9F71D02E257A978331416B2500E8EA4F74A")]
    [InlineData("secret", 1, "0FE9D3FEE4517B2936CA1BCE8C1656BC4F31AC31E68018470BB8C20DE5385823")]
    [InlineData("pässword", 8, "2C07135A45905AF76664156D042DBCC1146218E0E87ABF63C557632185106D67")]
    public void A_stored_hash_is_recognized(string word, int repeats, string key)
    {
        const string KindIterationsAndSalt = "0180250000C8C9CACBCCCDCECFD0D1D2D3D4D5D6D7";
        byte[] hash = Convert.FromHexString(KindIterationsAndSalt + key);
        string password = string.Concat(Enumerable.Repeat(word, repeats));
        Assert.True(PasswordHash.IsOf(hash, password));
        Assert.False(PasswordHash.IsOf(hash, password + "x"));
    }

    // Goal: a login for each command costs one comparison; nothing else does less work than before.
    [Fact]
    public async Task A_right_password_is_compared_once_in_five_minutes_and_a_wrong_one_each_time()
    {
        byte[] hash = PasswordHash.Make("right", cost: 4);
        byte[] next = PasswordHash.Make("right", cost: 4);
        (int compared, long now) = (0, 1000);
        var passwords = new Passwords(
            (stored, password) =>
            {
                compared++;
                Assert.Equal(hash.AsSpan(0, 5), stored.Span[..5]); // As many iterations for nobody.
                return PasswordHash.IsOf(stored.Span, password);
            },
            () => now);

        Assert.Equal((true, 1), await Ask(hash, "right"));
        Assert.Equal((true, 0), await Ask(hash, "right"));
        Assert.Equal((false, 1), await Ask(hash, "wrong"));
        Assert.Equal((false, 1), await Ask(hash, "wrong"));
        Assert.Equal((true, 1), await Ask(next, "right")); // It was set anew, though to the same.
        Assert.Equal((false, 1), await Ask([], "right")); // Nobody's.
        now += Passwords.RememberedMilliseconds - 1;
        Assert.Equal((true, 0), await Ask(hash, "right"));
        now++;
        Assert.Equal((true, 1), await Ask(hash, "right"));

        async Task<(bool IsRight, int Compared)> Ask(byte[] stored, string password)
        {
            compared = 0;
            bool isRight = await passwords.IsRight(
                stored, new("k", "app", password), 4, TestContext.Current.CancellationToken);
            return (isRight, compared);
        }
    }

    // A client that has hung up gets no turn, so only the cache can answer it.
    [Fact]
    public async Task After_an_abandoned_guess_the_right_password_of_that_user_also_waits_for_a_turn()
    {
        long now = 0;
        var passwords = new Passwords(static (_, password) => password == "right", () => now);
        Assert.True(await Ask(1, "right", waits: true) && await Ask(2, "right", waits: true));
        Assert.True(await Ask(1, "right"));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Ask(1, "wrong"));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Ask(1, "right"));
        Assert.True(await Ask(1, "right", waits: true) && await Ask(2, "right"));
        now += Passwords.DoubtMilliseconds;
        Assert.True(await Ask(1, "right"));

        Task<bool> Ask(byte user, string password, bool waits = false) =>
            passwords.IsRight(new[] { user }, new("k", $"{user}", password), 4, new(canceled: !waits)).AsTask();
    }

    // The keyspace's comparison cancels the login, so a further comparison throws.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_failed_login_compares_one_hash_of_each_form_whether_or_not_the_user_exists(bool exists)
    {
        byte[] hash = PasswordHash.Make("right", cost: 4);
        using var stop = new CancellationTokenSource();
        var passwords = new Passwords(
            (_, _) =>
            {
                stop.Cancel();
                return false;
            },
            static () => 0);
        var users = new LoginCandidates(exists ? new("app", hash, default, []) : null, Own: null, hash);
        Exception? further = await Record.ExceptionAsync(
            async () => await passwords.Recognize(users, new("k", "app", "wrong"), cost: 4, stop.Token));
        Assert.Equal((true, !exists), (stop.IsCancellationRequested, further is OperationCanceledException));
    }

    // Goal: many clients that start together do not wait for one another's comparisons.
    [Fact]
    public async Task Equal_logins_at_once_are_compared_no_more_often_than_there_are_processors()
    {
        int compared = 0;
        using var all = new ManualResetEventSlim();
        var passwords = new Passwords(
            (_, _) =>
            {
                Interlocked.Increment(ref compared);
                return all.Wait(TimeSpan.FromSeconds(10));
            },
            static () => 0);
        Task<bool>[] logins = [.. Enumerable.Range(0, 100)
            .Select(_ => passwords.IsRight(new byte[1], new("k", "app", "p"), 4, CancellationToken.None).AsTask())];
        all.Set();
        Assert.All(await Task.WhenAll(logins), Assert.True);
        Assert.InRange(compared, 1, Environment.ProcessorCount);
    }
}
