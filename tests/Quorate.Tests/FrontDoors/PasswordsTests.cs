using System.Security.Cryptography;
using System.Text;
using Quorate.FrontDoors.Common;
using Quorate.StateMachines.Common;
using Xunit;

namespace Quorate.Tests.FrontDoors;

public class PasswordsTests
{
    // The first 32 bytes of those of RFC 7914, 11.
    [Theory]
    [InlineData("passwd", "salt", 1, "55AC046E56E3089FEC1691C22544B605F94185216DDE0465E68B9D57C20DACBC")]
    [InlineData("Password", "NaCl", 80000, "4DDCD8F60B98BE21830CEE5EF22701F9641A4418D04C0414AEFF08876B34AB56")]
    public void Keys_are_those_of_the_standard(string password, string salt, int iterations, string expected)
    {
        byte[] key = new byte[Pbkdf2.KeyBytes];
        Pbkdf2.Derive(Encoding.UTF8.GetBytes(password), Encoding.UTF8.GetBytes(salt), iterations, key);
        Assert.Equal(expected, Convert.ToHexString(key));
    }

    // Goal: members that derive otherwise check the same hashes. A password longer than a block of SHA-256 is hashed first.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(63)]
    [InlineData(64)]
    [InlineData(65)]
    [InlineData(72)]
    [InlineData(1000)]
    public void Keys_are_those_of_the_class_library(int length)
    {
        byte[] password = [.. Enumerable.Range(1, length).Select(static i => (byte)i)];
        byte[] salt = [.. Enumerable.Range(200, 16).Select(static i => (byte)i)];
        byte[] key = new byte[Pbkdf2.KeyBytes];
        Pbkdf2.Derive(password, salt, 7, key);
        Assert.Equal(Rfc2898DeriveBytes.Pbkdf2(password, salt, 7, HashAlgorithmName.SHA256, key.Length), key);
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
            bool isRight = await passwords.IsRight(stored, password, 4, TestContext.Current.CancellationToken);
            return (isRight, compared);
        }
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
        Exception? further =
            await Record.ExceptionAsync(async () => await passwords.Recognize(users, "wrong", cost: 4, stop.Token));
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
        Task<bool>[] logins = [.. Enumerable.Range(0, 100).Select(_ => passwords.IsRight(new byte[1], "p", 4, CancellationToken.None).AsTask())];
        all.Set();
        Assert.All(await Task.WhenAll(logins), Assert.True);
        Assert.InRange(compared, 1, Environment.ProcessorCount);
    }
}
