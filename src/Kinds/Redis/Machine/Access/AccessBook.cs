using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>
/// The users. Rows: <c>03 'a' | name</c>: the version that made him, varuint; his rules, as ACL LIST shows them. The group's record has a version that grows with each change
/// of any of them, so what was read of them holds as long as it is the same; where it is 0 there is only the default user, who may do everything.
/// </summary>
internal static class AccessBook
{
    private const byte Kind = (byte)'a';

    /// <summary>The prefix of all users' rows.</summary>
    public static ReadOnlySpan<byte> Rows => [0x03, Kind];

    /// <summary>Reads a user; null if there is none of that name. A qualified name is one of the cluster.</summary>
    public static AccessUser? Find(IStoreReader store, StateHead head, string name)
    {
        if (ClusterUser.IsQualified(name))
        {
            if (!AuthQueries.State(store).TrustsCluster && RequiresLogin(store)) { return null; }
            return ClusterUsers.FindQualified(store, Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(name))) is { } one
                ? ClusterRules.UserOf(one, head.UsersVersion)
                : null;
        }

        AccessUser? user = store.TryGet(Row(name), out ReadOnlySpan<byte> value)
            ? Read(name, value, head, hasAllChannels: false)
            : name == AccessUser.Default ? AccessUser.Read(name, default, head.UsersVersion, AccessUser.Open.Rules)
            : null;

        // A user without a password would open a locked cluster.
        if (user is { NeedsNoPassword: true } && AuthQueries.State(store).IsLocked) { user.Apply("resetpass"); }
        return user;
    }

    /// <summary>True if a client that has not logged in is denied any command or key.</summary>
    public static bool RequiresLogin(IStoreReader store) =>
        Find(store, StateHead.New(secret: 0), AccessUser.Default) is not { IsOpen: true, HasAllCommandsAndKeys: true };

    /// <summary>True for the row of the default user, if it denies anything to a client without a password.</summary>
    public static bool RequiresLogin(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        IsRow(row) && row.SequenceEqual(Row(AccessUser.Default))
        && Read(AccessUser.Default, value, StateHead.New(secret: 0), hasAllChannels: false)
            is not { IsOpen: true, IsUnlimited: true };

    /// <summary>True for the row of a user.</summary>
    public static bool IsRow(ReadOnlySpan<byte> row) => row is [0x03, Kind, ..];

    /// <summary>Writes a default user who accepts no password until <c>requirepass</c> sets one.</summary>
    public static void CloseDefault(IStoreWriter store) => store.Put(Row(AccessUser.Default), "\0on ~* &* +@all"u8);

    /// <summary>Follows a change of the cluster's users.</summary>
    /// <param name="data">The state.</param>
    /// <param name="isNewlyLocked">
    /// True to replace the default user and all users without a password by equal ones. That ends their connections,
    /// which may have come in without a password.
    /// </param>
    public static void FollowCluster(Dataset data, bool isNewlyLocked)
    {
        foreach (AccessUser user in isNewlyLocked ? All(data.Store, data.Head) : [])
        {
            if (user.Name != AccessUser.Default && !user.NeedsNoPassword) { continue; }
            Keep(data, AccessUser.Read(user.Name, data.Head.UsersVersion + 1, version: 0, user.Rules));
        }

        HaveChanged(data);
    }

    /// <summary>True for the row of the default user, if it has the rules of a new keyspace.</summary>
    public static bool IsOpenDefault(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) =>
        row.SequenceEqual(Row(AccessUser.Default))
        && Read(AccessUser.Default, value, StateHead.New(secret: 0), hasAllChannels: false).Rules
            == AccessUser.Open.Rules;

    /// <summary>Reads a user to be changed, or makes a new one.</summary>
    public static AccessUser FindToChange(Dataset data, string name)
    {
        bool hasAllChannels = Settings.Read(data.Store, Settings.ChannelsByDefault) == "allchannels";
        if (data.Store.TryGet(Row(name), out ReadOnlySpan<byte> value)) { return Read(name, value, data.Head, hasAllChannels); }
        return name == AccessUser.Default ? AccessUser.Read(name, default, default, AccessUser.Open.Rules, hasAllChannels) : AccessUser.New(name, data.Head.UsersVersion + 1, hasAllChannels);
    }

    /// <summary>
    /// The user in whose name a command comes, with the rights that he has now. Nobody if he was deleted, though another may have his name, or if a newcomer without a password is
    /// to show one.
    /// </summary>
    /// <param name="store">The state.</param>
    /// <param name="head">Its record.</param>
    /// <param name="known">The user as he was read before; null if he was not.</param>
    /// <param name="name">His name.</param>
    /// <param name="made">The version that made him.</param>
    /// <param name="isNew">True if he has shown no password, and no command of his was done.</param>
    public static AccessUser Renew(IStoreReader store, StateHead head, AccessUser? known, string name, ulong made, bool isNew)
    {
        AccessUser? user = known?.Version == head.UsersVersion ? known : Find(store, head, name);
        if (isNew) { return user is { IsOpen: true } ? user : AccessUser.Nobody; }
        return user?.ForSession(made) ?? AccessUser.Nobody;
    }

    /// <summary>All users, in order of name.</summary>
    public static List<AccessUser> All(IStoreReader store, StateHead head)
    {
        var all = new List<AccessUser>();
        using (ICursor cursor = store.OpenCursor([0x03, Kind], [0x03, Kind + 1]))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                all.Add(Read(Encoding.Latin1.GetString(cursor.Key[2..]), cursor.Value, head, hasAllChannels: false));
            }
        }

        if (!all.Exists(static user => user.Name == AccessUser.Default)) { all.Add(AccessUser.Open); }
        all.Sort(static (left, right) => string.CompareOrdinal(left.Name, right.Name));
        return all;
    }

    /// <summary>Keeps a user who is new or changed.</summary>
    public static void Keep(Dataset data, AccessUser user)
    {
        var value = new ByteWriter();
        value.VarUInt(user.Made);
        value.Raw(Encoding.Latin1.GetBytes(user.Rules));
        data.Writer.Put(Row(user.Name), value.Written);
        HaveChanged(data);
    }

    /// <summary>Removes a user; false if there is none of that name.</summary>
    public static bool Remove(Dataset data, string name)
    {
        if (!data.Store.TryGet(Row(name), out _)) { return false; }
        data.Writer.Delete(Row(name));
        HaveChanged(data);
        return true;
    }

    private static void HaveChanged(Dataset data)
    {
        data.Head.UsersVersion++;
        data.IsHeadChanged = true;
        data.Listener?.Configured();
    }

    /// <summary>True for the row of a user whose rules name a command or category above a feature level.</summary>
    public static bool IsAboveLevel(int level, ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (row is not [0x03, Kind, ..]) { return false; }
        var reader = new ByteReader(value);
        reader.VarUInt();
        return AccessUser.Join(Encoding.Latin1.GetString(value[reader.Offset..]).Split(' '), out _)
            .Exists(rule => CommandRights.ObjectionAt(level, rule) is not null);
    }

    private static AccessUser Read(string name, ReadOnlySpan<byte> value, StateHead head, bool hasAllChannels)
    {
        var reader = new ByteReader(value);
        ulong made = reader.VarUInt();
        return AccessUser.Read(name, made, head.UsersVersion, Encoding.Latin1.GetString(value[reader.Offset..]), hasAllChannels);
    }

    private static byte[] Row(string name) => [0x03, Kind, .. Encoding.Latin1.GetBytes(name)];
}
