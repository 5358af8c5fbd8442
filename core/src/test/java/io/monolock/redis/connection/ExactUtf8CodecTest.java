// SPDX-License-Identifier: Apache-2.0
package io.monolock.redis.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.CommandArgs;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** A wrong size would let the rest of an argument be read as a command. */
class ExactUtf8CodecTest {

  /** The boundaries of each encoded length, and surrogates, which may end up unpaired. */
  private static final char[] CHARACTERS = {
    0, '\r', '\n', 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xe000, 0xffff
  };

  @Test
  void writesTheSameBytesAsTheStandardCodec() {
    Random random = new Random(1);
    for (int i = 0; i < 10_000; i++) {
      StringBuilder text = new StringBuilder();
      random.ints(random.nextInt(6), 0, CHARACTERS.length).forEach(n -> text.append(CHARACTERS[n]));

      assertThat(encode(ExactUtf8Codec.INSTANCE, text.toString()))
          .isEqualTo(encode(StringCodec.UTF8, text.toString()));
    }
  }

  private static String encode(StringCodec codec, String text) {
    ByteBuf buffer = Unpooled.buffer();
    new CommandArgs<>(codec).addKey(text).addValue(text).encode(buffer);
    return ByteBufUtil.hexDump(buffer);
  }
}
