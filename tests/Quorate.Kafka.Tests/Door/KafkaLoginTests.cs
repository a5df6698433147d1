using System.Text;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Strangers become users, or are hung up on.</summary>
public sealed class KafkaLoginTests : IDisposable
{
    private readonly KafkaDoor _door = new(clock: FakeMemberClock.WithoutPauses(maxMilliseconds: 500));

    public void Dispose() => _door.Dispose();

    // The example of RFC 7677, 3.
    [Fact]
    public void Proofs_are_those_of_the_standard()
    {
        const string First = "n=user,r=rOprNGfwEbeRWgbNEkqO";
        const string Challenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        const string All = First + "," + Challenge + ",c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        const ScramMechanism Mechanism = ScramMechanism.Sha256;
        byte[] salt = Convert.FromBase64String("W22ZaJ0SNY7soEsUEjb6gQ==");
        byte[] salted = Scram.Salt(Mechanism, "pencil", salt, 4096);
        ScramSecret secret = Scram.SecretOf(Mechanism, salted, salt, 4096);
        byte[] proof = Scram.Cover(Scram.ClientKey(Mechanism, salted), Scram.Sign(Mechanism, secret.StoredKey.Span, All));
        Assert.Equal("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", Convert.ToBase64String(proof));
        Assert.Equal("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Convert.ToBase64String(Scram.Sign(Mechanism, secret.ServerKey.Span, All)));
    }

    [Fact]
    public async Task Before_the_login_only_versions_and_logins_are_served()
    {
        await _door.Node.AddUsersAsync();
        KafkaWire wire = _door.Connect();
        Assert.NotNull(await wire.CallAsync(18, 0));
        Assert.Equal(StreamError.None, await wire.LoginAsync("root", "root"));
        Assert.Equal(StreamError.None, await wire.TopicErrorAsync("made"));
        Assert.Null(await _door.Connect().CallAsync(3, 1, static to => to.Count(-1)));
        Assert.Null(await _door.Connect().SendAsync(new byte[] { 0, 2, 0, 0 })); // More than strangers may send.
    }

    [Theory]
    [InlineData("SCRAM-SHA-256", "alice", "alice", true)]
    [InlineData("SCRAM-SHA-512", "alice", "alice", true)]
    [InlineData("SCRAM-SHA-256", "alice", "wrong", false)]
    [InlineData("SCRAM-SHA-512", "nobody", "alice", false)]
    [Trait("Category", "Slow")]
    public async Task Passwords_are_proved_without_being_told(string mechanism, string user, string password, bool isRight)
    {
        await _door.Node.AddUsersAsync();
        KafkaWire wire = _door.Connect();
        Assert.Equal(isRight, await ProveAsync(wire, mechanism, user, password));
        Assert.Equal(isRight, await wire.CallAsync(3, 1, static to => to.Count(-1)) is not null);
    }

    // Goal: whoever guesses names learns nothing: words, salt and the end of the connection are those of a wrong password.
    [Fact]
    public async Task Who_is_not_there_looks_like_a_wrong_password()
    {
        await _door.Node.AddUsersAsync();
        string[] answers = await Task.WhenAll(new[] { "alice", "nobody" }.Select(async user =>
        {
            KafkaWire wire = _door.Connect();
            await wire.CallAsync(17, 1, static to => to.String("PLAIN"));
            WireReader answer = (await wire.CallAsync(36, 1, to => to.Blob(Encoding.UTF8.GetBytes($"\0{user}\0wrong"))))!;
            await wire.Ended.WaitAsync(TestContext.Current.CancellationToken);
            return $"{answer.Int16()} {answer.String()}";
        }));
        Assert.Equal(["58 Wrong user name or password.", "58 Wrong user name or password."], answers);
        Assert.Equal(await SaltOfAsync("nobody"), await SaltOfAsync("nobody"));
        Assert.NotEqual(await SaltOfAsync("nobody"), await SaltOfAsync("somebody"));
    }

    // Goal: kafka-python's dialect: behind a handshake of version 0 a frame is a token and nothing else.
    [Fact]
    public async Task Old_clients_send_bare_tokens()
    {
        await _door.Node.AddUsersAsync();
        KafkaWire wire = _door.Connect();
        WireReader handshake = (await wire.CallAsync(17, 0, static to => to.String("PLAIN")))!;
        Assert.Equal(0, handshake.Int16());
        Assert.Equal(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"], handshake.List(static from => from.String()));
        Assert.Empty((await wire.SendAsync(Frame("\0alice\0alice")))!);
        Assert.NotNull(await wire.CallAsync(3, 1, static to => to.Count(-1)));

        KafkaWire wrong = _door.Connect();
        await wrong.CallAsync(17, 0, static to => to.String("PLAIN"));
        Assert.Null(await wrong.SendAsync(Frame("\0alice\0wrong")));
    }

    [Fact]
    public async Task A_login_has_its_order()
    {
        KafkaWire wire = _door.Connect();
        Assert.Equal((short)StreamError.UnsupportedSaslMechanism, (await wire.CallAsync(17, 1, static to => to.String("GSSAPI")))!.Int16());
        Assert.Equal((short)StreamError.IllegalSaslState, (await wire.CallAsync(36, 0, static to => to.Blob([])))!.Int16());
        await wire.Ended.WaitAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Another_password_or_no_user_ends_what_the_old_one_has_opened()
    {
        await _door.Node.AddUsersAsync();
        (KafkaWire alice, KafkaWire bob, KafkaWire root) = (_door.Connect(), _door.Connect(), _door.Connect());
        Assert.Equal([StreamError.None, StreamError.None, StreamError.None], [await alice.LoginAsync("alice", "alice"), await bob.LoginAsync("bob", "bob"), await root.LoginAsync("root", "root")]);
        await _door.Node.DoAsync(new KvCommand.UserSetPassword("alice", ScramPasswords.Form.Make("new", 0)), new KvCommand.UserDelete("bob"));
        Assert.Null(await alice.CallAsync(3, 1, static to => to.Count(-1)));
        Assert.Null(await bob.CallAsync(3, 1, static to => to.Count(-1)));
        Assert.NotNull(await root.CallAsync(3, 1, static to => to.Count(-1)));
        Assert.Equal(StreamError.None, await _door.Connect().LoginAsync("alice", "new"));
    }

    [Fact]
    public async Task A_certificate_names_a_user()
    {
        await _door.Node.AddUsersAsync();
        Assert.NotNull(await _door.Connect(certificate: "alice").CallAsync(3, 1, static to => to.Count(-1)));
        Assert.Null(await _door.Connect(certificate: "nobody").CallAsync(3, 1, static to => to.Count(-1)));
    }

    [Fact]
    public async Task Without_users_nobody_is_asked()
    {
        Assert.Equal(StreamError.None, await _door.Connect().TopicErrorAsync("t"));
        Assert.NotNull(await _door.Connect(certificate: "nobody").CallAsync(3, 1, static to => to.Count(-1)));
    }

    private static byte[] Frame(string token) => [0, 0, 0, (byte)token.Length, .. Encoding.UTF8.GetBytes(token)];

    private async Task<string> SaltOfAsync(string user)
    {
        KafkaWire wire = _door.Connect();
        await wire.CallAsync(17, 1, static to => to.String("SCRAM-SHA-256"));
        return (await SendAsync(wire, $"n,,n={user},r=abc"))!.Split(',')[1];
    }

    private static async Task<bool> ProveAsync(KafkaWire wire, string name, string user, string password)
    {
        ScramMechanism mechanism = Scram.All.Single(known => Scram.NameOf(known) == name);
        await wire.CallAsync(17, 1, to => to.String(name));
        string challenge = (await SendAsync(wire, $"n,,n={user},r=abc"))!;
        string[] fields = challenge.Split(',');
        byte[] salted = Scram.Salt(mechanism, password, Convert.FromBase64String(fields[1][2..]), int.Parse(fields[2][2..], System.Globalization.CultureInfo.InvariantCulture));
        byte[] key = Scram.ClientKey(mechanism, salted);
        string last = $"c=biws,{fields[0]}";
        string all = $"n={user},r=abc,{challenge},{last}";
        string? answer = await SendAsync(wire, $"{last},p={Convert.ToBase64String(Scram.Cover(key, Scram.Sign(mechanism, Scram.Hash(mechanism, key), all)))}");
        return answer == "v=" + Convert.ToBase64String(Scram.Sign(mechanism, Scram.ServerKey(mechanism, salted), all));
    }

    private static async Task<string?> SendAsync(KafkaWire wire, string token)
    {
        WireReader answer = (await wire.CallAsync(36, 0, to => to.Blob(Encoding.UTF8.GetBytes(token))))!;
        if (answer.Int16() != 0) { return null; }
        answer.NullableString();
        return Encoding.UTF8.GetString(answer.Bytes()!.Value.Span);
    }
}
