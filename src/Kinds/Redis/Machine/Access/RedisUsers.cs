using System.Text;
using Quorate.Core;
using Quorate.StateMachines;

namespace Quorate.Redis.Machine;

/// <summary>The users of <c>requirepass</c> and <c>ACL SETUSER</c>, as routes outside Redis see them.</summary>
internal sealed class RedisUsers : IProtocolUsers
{
    /// <inheritdoc/>
    public bool RequireLogin(IReadView view) => AccessBook.RequiresLogin(view);

    /// <inheritdoc/>
    public bool HasUserWithoutPassword(IReadView view) =>
        AccessBook.All(view, StateHead.New(0)).Exists(static user => user.IsOpen);

    /// <inheritdoc/>
    public bool IsAdministrator(IReadView view, ReadOnlySpan<byte> name, ReadOnlySpan<byte> password) =>
        Find(view, Encoding.Latin1.GetString(name)) is { HasAllCommandsAndKeys: true } user && user.Takes(password);

    /// <inheritdoc/>
    public IEnumerable<string> Names(IReadView view) => AccessBook.All(view, StateHead.New(0))
        .Where(static user => user.IsOn && user.Passwords.Count > 0)
        .Select(static user => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(user.Name)));

    private static AccessUser? Find(IReadView view, string name) =>
        new StructureReader(view, clock: 0, unixTime: 0, seed: 0).FindUser(name);
}
