using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Passwords as Kafka's tools manage them: for one mechanism each. The users are those of the keyspace.</summary>
internal static class ScramUsersApi
{
    /// <summary>Serves DescribeUserScramCredentials.</summary>
    public static async ValueTask DescribeAsync(KafkaCall call)
    {
        List<string>? names = call.Request.NullableList(static from =>
        {
            string name = from.String();
            from.Tags();
            return name;
        });
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        StreamError error = view is null ? StreamError.RequestTimedOut : call.May(view, AclResource.Cluster, Acl.Cluster) ? StreamError.None : StreamError.ClusterAuthorizationFailed;
        var users = new List<(string Name, ImmutableArray<ScramSecret> Secrets)>();
        if (error == StreamError.None)
        {
            users.AddRange(names is null or { Count: 0 }
                ? AuthQueries.Users(view!).Select(static user => (user.Name, SecretsOf(user))).Where(static user => user.Item2.Length > 0)
                : names.Distinct().Select(name => (name, SecretsOf(AuthQueries.User(view!, name)))));
        }

        call.Answer.Int32(0);
        call.WriteError(error);
        call.Answer.String(null);
        call.Answer.List(users, (to, user) =>
        {
            StreamError objection = names?.Count(name => name == user.Name) > 1 ? StreamError.DuplicateResource : user.Secrets.Length == 0 ? StreamError.ResourceNotFound : StreamError.None;
            to.String(user.Name);
            call.WriteError(objection);
            bool isMissing = objection == StreamError.ResourceNotFound;
            to.String(isMissing ? "The user does not exist or has no password." : null);
            to.List(objection == StreamError.None ? user.Secrets : [], static (each, secret) =>
            {
                each.Int8((sbyte)secret.Mechanism);
                each.Int32(secret.Iterations);
                each.Tags();
            });
            to.Tags();
        });
        call.Answer.Tags();
    }

    /// <summary>Serves AlterUserScramCredentials.</summary>
    public static async ValueTask AlterAsync(KafkaCall call)
    {
        List<Alteration> alterations = call.Request.List(static from =>
        {
            var deletion = new Alteration(from.String(), (ScramMechanism)from.Int8(), null);
            from.Tags();
            return deletion;
        });
        alterations.AddRange(call.Request.List(ReadUpsertion));
        var answers = new List<(string User, StreamError Error)>();
        foreach (IGrouping<string, Alteration> user in alterations.GroupBy(static alteration => alteration.User))
        {
            StreamError error = user.Select(static alteration => alteration.Mechanism).Distinct().Count() < user.Count() ? StreamError.DuplicateResource
                : user.Select(Objection).FirstOrDefault(static objection => objection != StreamError.None);
            foreach (Alteration alteration in user)
            {
                if (error != StreamError.None) { break; }
                var command = new ByteWriter();
                ChangeScram.Write(command, alteration.User, alteration.Mechanism, alteration.Secret);
                (error, ReadOnlyMemory<byte> reply) = await call.Session.Keyspace.ProposeAsync(command.WrittenMemory, call.Session.Gone).ConfigureAwait(false);
                if (error == StreamError.None) { error = (StreamError)new ByteReader(reply.Span).U16(); }
            }

            call.Session.Audit("user-password", error, user: null, new LogField("user", user.Key));
            answers.Add((user.Key, error));
        }

        call.Answer.Int32(0);
        call.Answer.List(answers, (to, answer) =>
        {
            to.String(answer.User);
            call.WriteError(answer.Error);
            to.String(null);
            to.Tags();
        });
        call.Answer.Tags();
    }

    // It brings the salted password, never the password.
    private static Alteration ReadUpsertion(WireReader from)
    {
        (string user, var mechanism, int iterations) = (from.String(), (ScramMechanism)from.Int8(), from.Int32());
        byte[] salt = (from.Bytes() ?? default).ToArray();
        ReadOnlySpan<byte> salted = (from.Bytes() ?? default).Span;
        from.Tags();
        bool isGood = iterations is >= Scram.LeastIterations and <= Scram.MostIterations && salt.Length > 0 && Scram.All.Contains(mechanism) && salted.Length == Scram.BytesOf(mechanism);
        return new(user, mechanism, isGood ? Scram.SecretOf(mechanism, salted, salt, iterations) : null) { IsBad = !isGood };
    }

    private static StreamError Objection(Alteration alteration) =>
        !Scram.All.Contains(alteration.Mechanism) ? StreamError.UnsupportedSaslMechanism
        : alteration.IsBad || alteration.User.Length == 0 ? StreamError.UnacceptableCredential
        : StreamError.None;

    private static ImmutableArray<ScramSecret> SecretsOf(KvUser? user) => ScramSecret.ReadAll(user is null ? default : user.Password.Span);

    private sealed record Alteration(string User, ScramMechanism Mechanism, ScramSecret? Secret)
    {
        /// <summary>What was to be set cannot be taken.</summary>
        public bool IsBad { get; init; }
    }
}
